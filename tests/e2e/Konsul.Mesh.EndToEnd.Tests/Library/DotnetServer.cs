using System.Net;
using System.Net.WebSockets;
using System.Text;
using Grpc.Core;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.EndToEnd.Tests.Library;

/// <summary>The HTTP routes, the WebSocket echo and the gRPC service of the direct connection tests, as an ASP.NET Core app.</summary>
internal sealed class DotnetServer
{
    public static readonly Method<byte[], byte[]> Script = MethodOf("Run");

    /// <summary>Middleware relies on these, as Negotiate authentication does on the items.</summary>
    private static readonly Type[] ConnectionFeatures =
        [typeof(IConnectionIdFeature), typeof(IConnectionItemsFeature), typeof(IConnectionLifetimeFeature)];

    private readonly SemaphoreSlim _released = new(0);
    private readonly SemaphoreSlim _ended = new(0);

    /// <summary>Metadata with a list, a repeated key, an empty value and binary values.</summary>
    public static Metadata SampleMetadata => new()
    {
        { "x-text", "a, b" }, { "x-twice", "1" }, { "x-twice", "2" }, { "x-empty", "" }, { "x-raw-bin", [0, 255] }, { "x-raw-bin", [7] },
    };

    public static Method<byte[], byte[]> MethodOf(string name)
    {
        var raw = Marshallers.Create<byte[]>(bytes => bytes, bytes => bytes);
        return new(MethodType.DuplexStreaming, "fidelity.Script", name, raw, raw);
    }

    /// <summary>The period is prime, so a lost or repeated buffer changes the digest.</summary>
    public static byte[] Pattern(int size) => [.. Enumerable.Range(0, size).Select(i => (byte)(i % 251))];

    public static string Show(Metadata.Entry entry) =>
        $"{entry.Key}={(entry.IsBinary ? Convert.ToHexStringLower(entry.ValueBytes) : entry.Value)}";

    public static void Configure(WebApplicationBuilder builder)
    {
        builder.Services.AddRoutingCore().AddGrpc();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.RequestHeaderEncodingSelector = _ => Encoding.Latin1;
            kestrel.ResponseHeaderEncodingSelector = _ => Encoding.Latin1;
        });
    }

    /// <summary>Starts the app without the library, on a free loopback port.</summary>
    public static async Task<WebApplication> StartUnmeshedAsync(HttpProtocols protocols)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            FakeApp.RaiseLimits(kestrel);
            kestrel.Listen(IPAddress.Loopback, 0, listener => listener.Protocols = protocols);
        });
        Configure(builder);
        var app = builder.Build();
        Map(app);
        await app.StartAsync();
        return app;
    }

    public static void Map(WebApplication app)
    {
        var server = new DotnetServer();
        app.UseWebSockets();
        app.MapGrpcService(ServerServiceDefinition.CreateBuilder().AddMethod(Script, server.RunScriptAsync).Build());
        app.Use(next => http => http.Request.ContentType?.StartsWith("application/grpc", StringComparison.Ordinal) == true
            ? next(http)
            : server.RespondAsync(http));
    }

    private static async Task EchoMessagesAsync(HttpContext http)
    {
        using var socket = await http.WebSockets.AcceptWebSocketAsync("chat");
        var buffer = new byte[16 * 1024];
        while (await socket.ReceiveAsync(buffer, http.RequestAborted) is { MessageType: not WebSocketMessageType.Close } part)
            await socket.SendAsync(buffer.AsMemory(0, part.Count), part.MessageType, part.EndOfMessage, http.RequestAborted);
        await socket.CloseAsync(socket.CloseStatus!.Value, socket.CloseStatusDescription, http.RequestAborted);
    }

    private async Task RespondAsync(HttpContext http)
    {
        if (http.WebSockets.IsWebSocketRequest)
        {
            await EchoMessagesAsync(http);
            return;
        }

        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body);
        var response = http.Response;
        var target = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        switch (target.Split('/'))
        {
            case ["", "events"]:
                response.ContentType = "text/event-stream";
                await response.WriteAsync("data: 1\n\n");
                await _released.WaitAsync(http.RequestAborted);
                await response.WriteAsync("data: 2\n\n");
                break;
            case ["", "release"]:
                _released.Release();
                response.StatusCode = StatusCodes.Status204NoContent;
                break;
            case ["", "download"]:
                await response.Body.WriteAsync(Pattern(1 << 20));
                break;
            case ["", "status", var status]:
                response.StatusCode = int.Parse(status, provider: null);
                break;
            default:
                foreach (var (name, values) in http.Request.Headers)
                    response.Headers[$"Echo-{name}"] = values;
                response.Headers["Echo-Line"] = $"{http.Request.Method} {target}";
                response.Headers["Echo-Scheme"] = http.Request.Scheme;
                response.Headers["Echo-Features"] = string.Join(' ', ConnectionFeatures.Where(type => http.Features[type] is not null));
                response.Headers.SetCookie = new(["a=1", "b=2"]);
                await response.Body.WriteAsync(body.ToArray());
                break;
        }
    }

    private async Task RunScriptAsync(IAsyncStreamReader<byte[]> requests, IServerStreamWriter<byte[]> replies, ServerCallContext call)
    {
        if (call.RequestHeaders.Get("x-greet") is not null)
            await call.WriteResponseHeadersAsync(SampleMetadata);

        await foreach (var request in requests.ReadAllAsync())
        {
            switch (Encoding.Latin1.GetString(request, 0, Math.Min(request.Length, 20)).Split(' '))
            {
                case ["metadata"]:
                    foreach (var entry in SampleMetadata)
                        call.ResponseTrailers.Add(entry);
                    foreach (var entry in call.RequestHeaders.OrderBy(entry => entry.Key, StringComparer.Ordinal))
                        await ReplyAsync(Show(entry));
                    break;
                case ["deadline"]:
                    await ReplyAsync(call.Deadline == DateTime.MaxValue ? "unset" : "set");
                    break;
                case ["fail", var code]:
                    throw new RpcException(new Status(Enum.Parse<StatusCode>(code), "nicht möglich: 100 %"), SampleMetadata);
                case ["watch"]:
                    call.CancellationToken.Register(() => _ended.Release());
                    await ReplyAsync("watching");
                    await Task.Delay(Timeout.Infinite, call.CancellationToken);
                    break;
                case ["ended"]:
                    await _ended.WaitAsync(call.CancellationToken);
                    await ReplyAsync("yes");
                    break;
                case ["stop"]:
                    call.GetHttpContext().Features.GetRequiredFeature<IConnectionLifetimeFeature>().Abort();
                    break;
                default:
                    await replies.WriteAsync(request);
                    break;
            }
        }

        Task ReplyAsync(string text) => replies.WriteAsync(Encoding.UTF8.GetBytes(text));
    }
}
