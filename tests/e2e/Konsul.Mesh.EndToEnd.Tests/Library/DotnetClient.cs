using System.Net;
using System.Net.WebSockets;
using System.Security.Cryptography;
using System.Text;
using Grpc.Core;
using Grpc.Net.Client;
using Fields = System.Collections.Generic.Dictionary<string, string>;

namespace Konsul.Mesh.EndToEnd.Tests.Library;

/// <summary>The client cases of the direct connection tests for HttpClient, ClientWebSocket and grpc-dotnet.</summary>
/// <param name="attach">Makes a handler reach <paramref name="host"/>, directly or through the library.</param>
internal sealed class DotnetClient(string host, Func<SocketsHttpHandler, HttpMessageHandler> attach)
{
    // The steps of a gRPC case that are not messages.
    private const string AwaitHeaders = "HEADERS";
    private const string Read = "READ";
    private const string Cancel = "CANCEL";
    private const string End = "END";

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);
    private static readonly byte[] Large = DotnetServer.Pattern(1 << 20);

    /// <summary>No binary key is repeated, because a call with one fails between .NET apps even without the mesh.</summary>
    private static Metadata RequestMetadata => [.. DotnetServer.SampleMetadata.Where(entry => !entry.IsBinary), new("x-raw-bin", [0, 255])];

    private delegate Task Case(HttpMessageHandler handler, Fields seen, CancellationToken cancel);

    /// <returns>The observations by case and field, as the other peers report them.</returns>
    public async Task<Dictionary<string, Fields>> RunAsync(string suite)
    {
        using var handler = attach(new SocketsHttpHandler
        {
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            RequestHeaderEncodingSelector = (_, _) => Encoding.Latin1,
        });
        var results = new Dictionary<string, Fields>();
        foreach (var (name, run) in CasesOf(suite))
        {
            using var limit = new CancellationTokenSource(Deadline);
            var seen = results[name] = [];
            if (await Record.ExceptionAsync(() => run(handler, seen, limit.Token)) is { } failure)
                seen["failure"] = failure.Message;
        }

        return results;
    }

    private static string Describe(byte[] data) => data.Length <= 200
        ? Encoding.Latin1.GetString(data).ReplaceLineEndings(@"\n")
        : $"{data.Length} bytes {Convert.ToHexStringLower(SHA256.HashData(data))[..8]}";

    private static void Append(Fields seen, string field, string value) =>
        seen[field] = seen.TryGetValue(field, out var earlier) ? $"{earlier} | {value}" : value;

    /// <param name="entries">Each as <c>KEY=VALUE</c>.</param>
    private static void RecordMetadata(Fields seen, string prefix, IEnumerable<string> entries)
    {
        foreach (var entry in entries.Select(entry => entry.Split('=', 2)))
            Append(seen, $"{prefix} {entry[0]}", entry[1]);
    }

    private static Action<HttpRequestMessage> With(params (string Name, string Value)[] headers) =>
        request => Array.ForEach(headers, header => request.Headers.TryAddWithoutValidation(header.Name, header.Value));

    private static Action<HttpRequestMessage> Body(byte[] body, bool isChunked = false, bool expectsContinue = false) => request =>
    {
        request.Content = new ByteArrayContent(body);
        request.Headers.TransferEncodingChunked = isChunked;
        request.Headers.ExpectContinue = expectsContinue;
    };

    private Dictionary<string, Case> CasesOf(string suite) => suite switch
    {
        "http" => HttpCases(),
        "static" => FileCases(HttpVersion.Version11),
        "h2-static" => FileCases(HttpVersion.Version20),
        "websocket" => new() { ["WebSocket"] = EchoOverWebSocketAsync },
        "grpc" => GrpcCases(),
        _ => throw new ArgumentOutOfRangeException(nameof(suite), suite, "unknown suite"),
    };

    private Dictionary<string, Case> HttpCases() => new()
    {
        ["GET"] = Send("GET", "/a%2Fb//c;d?e=%20+&e", With(("X-Twice", "1"), ("X-Twice", "2"), ("X-Empty", ""), ("X-Latin", "Köln"))),
        ["own Host"] = Send("GET", "/", With(("Host", "shop.test:8080"))),
        ["HEAD"] = Send("HEAD", "/"),
        ["DELETE"] = Send("DELETE", "/"),
        ["empty POST"] = Send("POST", "/"),
        ["upload"] = Send("PUT", "/", Body(Large)),
        ["chunked upload"] = Send("POST", "/", Body(Large, isChunked: true)),
        ["Expect"] = Send("POST", "/", Body([.. "hello"u8], expectsContinue: true)),
        ["download"] = Send("GET", "/download"),
        ["events"] = Send("GET", "/events"),
        ["status 204"] = Send("GET", "/status/204"),
        ["status 304"] = Send("GET", "/status/304"),
        ["status 404"] = Send("GET", "/status/404"),
        ["status 503"] = Send("GET", "/status/503"),
    };

    private Dictionary<string, Case> FileCases(Version version) => new()
    {
        ["file"] = Send("GET", "/file.txt", version: version),
        ["HEAD"] = Send("HEAD", "/file.txt", version: version),
        ["gzip"] = Send("GET", "/file.txt", With(("Accept-Encoding", "gzip")), version),
        ["range"] = Send("GET", "/file.txt", With(("Range", "bytes=-100000")), version),
        ["not modified"] = Send("GET", "/file.txt", With(("If-None-Match", "*")), version),
        ["escaped name"] = Send("GET", "/K%C3%B6ln%20100%25.txt", version: version),
        ["directory"] = Send("GET", "/folder?a=b", version: version),
        ["missing"] = Send("GET", "/missing", version: version),
    };

    private Dictionary<string, Case> GrpcCases() => new()
    {
        ["gRPC ping-pong"] = Call(["a", Read, "b", Read, End]),
        ["gRPC without messages"] = Call([End]),
        ["gRPC large messages"] = Call(["", Encoding.Latin1.GetString(Large), End]),
        ["gRPC gzip"] = Call([new string('a', 100_000), End], new() { { "grpc-internal-encoding-request", "gzip" } }),
        ["gRPC metadata"] = Call(["metadata", End], RequestMetadata),
        ["gRPC initial metadata"] = Call([AwaitHeaders, "a", End], new() { { "x-greet", "1" } }),
        ["gRPC trailers-only"] = Call(["fail 9"]),
        ["gRPC error after a message"] = Call(["a", Read, "fail 9"]),
        ["gRPC status 4"] = Call(["fail 4"]),
        ["gRPC status 8"] = Call(["fail 8"]),
        ["gRPC status 14"] = Call(["fail 14"]),
        ["gRPC unknown method"] = Call([], method: "Other"),
        ["gRPC deadline"] = Call(["deadline", End]),
        ["gRPC cancellation"] = Call(["watch", Read, Cancel]),
        ["gRPC cancellation reaches the server"] = Call(["ended", End]),
        ["gRPC server closes"] = Call(["a", Read, "stop"]),
    };

    private Case Send(string method, string target, Action<HttpRequestMessage>? edit = null, Version? version = null) =>
        async (handler, seen, cancel) =>
        {
            using var client = new HttpClient(handler, disposeHandler: false);
            using var request = new HttpRequestMessage(new(method), $"http://{host}{target}")
            {
                Version = version ?? HttpVersion.Version11,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            edit?.Invoke(request);
            using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
            var stream = await response.Content.ReadAsStreamAsync(cancel);
            if (target == "/events")
            {
                var first = new byte["data: 1\n\n".Length];
                await stream.ReadExactlyAsync(first, cancel);
                seen["first event"] = Describe(first);
                await client.GetByteArrayAsync($"http://{host}/release", cancel);
            }

            using var body = new MemoryStream();
            await stream.CopyToAsync(body, cancel);
            seen["status"] = $"{(int)response.StatusCode}";
            seen["reason"] = response.ReasonPhrase ?? "";
            seen["response body"] = Describe(body.ToArray());
            foreach (var (name, values) in response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated))
                seen[$"response {name.ToLowerInvariant()}".Replace("response echo-", "request ")] = string.Join(" | ", values);
        };

    private async Task EchoOverWebSocketAsync(HttpMessageHandler handler, Fields seen, CancellationToken cancel)
    {
        using var invoker = new HttpMessageInvoker(handler, disposeHandler: false);
        using var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol("chat");
        await socket.ConnectAsync(new Uri($"ws://{host}"), invoker, cancel);
        await socket.SendAsync("Köln"u8.ToArray(), WebSocketMessageType.Binary, endOfMessage: false, cancel);
        await socket.SendAsync(DotnetServer.Pattern(60_000), WebSocketMessageType.Binary, endOfMessage: true, cancel);

        using var echo = new MemoryStream();
        var buffer = new byte[4096];
        WebSocketReceiveResult part;
        do
        {
            part = await socket.ReceiveAsync(buffer, cancel);
            echo.Write(buffer, 0, part.Count);
        }
        while (!part.EndOfMessage);

        await socket.CloseAsync((WebSocketCloseStatus)4000, "bye", cancel);
        seen["message"] = Describe(echo.ToArray());
        seen["protocol"] = socket.SubProtocol ?? "";
        seen["close"] = $"{socket.CloseStatus} {socket.CloseStatusDescription}";
    }

    private Case Call(string[] steps, Metadata? metadata = null, string method = "Run") => async (handler, seen, cancel) =>
    {
        using var channel = GrpcChannel.ForAddress($"http://{host}", new() { HttpHandler = handler });
        using var canceling = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var options = new CallOptions(metadata, DateTime.UtcNow.AddMinutes(10), canceling.Token);
        using var call = channel.CreateCallInvoker().AsyncDuplexStreamingCall(DotnetServer.MethodOf(method), null, options);
        var replies = new List<byte[]>();
        try
        {
            foreach (var step in steps)
            {
                await (step switch
                {
                    AwaitHeaders => call.ResponseHeadersAsync,
                    Read => ReadAsync(),
                    Cancel => canceling.CancelAsync(),
                    End => call.RequestStream.CompleteAsync(),
                    _ => call.RequestStream.WriteAsync(Encoding.Latin1.GetBytes(step), CancellationToken.None),
                });
            }

            while (await ReadAsync())
            {
            }
        }
        catch (RpcException)
        {
            // The status is recorded below.
        }

        cancel.ThrowIfCancellationRequested();
        var status = call.GetStatus();
        seen["status"] = $"{status.StatusCode}";
        if (status.StatusCode is StatusCode.OK or StatusCode.FailedPrecondition or StatusCode.Unimplemented)
        {
            seen["message"] = status.Detail;
            RecordMetadata(seen, "response", (await call.ResponseHeadersAsync).Select(DotnetServer.Show));
            RecordMetadata(seen, "response trailer", call.GetTrailers().Select(DotnetServer.Show));
        }

        if (steps.Contains("metadata"))
        {
            Assert.Equal(StatusCode.OK, status.StatusCode);
            RecordMetadata(seen, "request", replies.Select(reply => Encoding.UTF8.GetString(reply)));
        }
        else
        {
            seen["replies"] = string.Join(" | ", replies.Select(Describe));
        }

        async Task<bool> ReadAsync()
        {
            var hasReply = await call.ResponseStream.MoveNext(CancellationToken.None);
            if (hasReply)
                replies.Add(call.ResponseStream.Current);
            return hasReply;
        }
    };
}
