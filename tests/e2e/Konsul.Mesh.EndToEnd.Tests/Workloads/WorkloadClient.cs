using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Net.WebSockets;
using Konsul.Mesh.TestKit.Neighbors;

namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <summary>One client of a <see cref="Workload"/>, and its connection. A call that fails throws.</summary>
/// <param name="hasTls">Whether the ports for HTTP and gRPC speak TLS.</param>
internal sealed class WorkloadClient(Workload workload, NeighborPorts ports, bool hasTls) : IDisposable
{
    private const int SmallBytes = 300;

    private HttpMessageInvoker? _http;

    /// <summary>The WebSocket or the TCP connection.</summary>
    private Stream? _echo;
    private ClientWebSocket? _webSocket;

    private bool IsGrpc => workload.Protocol == WorkloadProtocol.Grpc;

    private bool IsEcho => workload.Protocol is WorkloadProtocol.WebSocket or WorkloadProtocol.Tcp;

    private HttpMessageInvoker Http => LazyInitializer.EnsureInitialized(ref _http, () => new HttpMessageInvoker(new SocketsHttpHandler
    {
        UseProxy = false,
        MaxResponseDrainSize = 0,
        ConnectCallback = async (_, cancel) => await NeighborPorts.ConnectAsync(IsGrpc ? ports.Grpc : ports.Http, cancel),
        SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true },
    }));

    public Task SmallCallAsync(CancellationToken cancel) => IsEcho
        ? EchoAsync(SmallBytes, cancel)
        : ExchangeAsync("/workloads.App/Small", sent: 0, wanted: SmallBytes, appMilliseconds: 0, cancel);

    /// <param name="onOpen">Called when a stream has been served. The stream ends after the task that it returns.</param>
    public Task CallAsync(int appMilliseconds, Func<Task> onOpen, CancellationToken cancel) => workload.Kind switch
    {
        CallKind.Stream => IsEcho ? HoldEchoAsync(onOpen, cancel) : HoldEventsAsync(onOpen, cancel),
        _ when IsEcho => EchoAsync(Math.Max(SmallBytes, workload.Bytes), cancel),
        CallKind.Upload => ExchangeAsync("/workloads.App/Upload", workload.Bytes, SmallBytes, appMilliseconds, cancel),
        CallKind.Download => ExchangeAsync("/workloads.App/Download", sent: 0, workload.Bytes, appMilliseconds, cancel),
        _ => ExchangeAsync("/workloads.App/Query", sent: 0, SmallBytes, appMilliseconds, cancel),
    };

    public void Dispose()
    {
        _webSocket?.Abort();
        _webSocket?.Dispose();
        _echo?.Dispose();
        _http?.Dispose();
    }

    private async Task ExchangeAsync(string path, int sent, int wanted, int appMilliseconds, CancellationToken cancel)
    {
        using var response = await SendAsync(path, sent, wanted, appMilliseconds, cancel);
        var received = await WorkloadApp.CountAsync(await response.Content.ReadAsStreamAsync(cancel), cancel);
        var arrived = response.Headers.GetValues(WorkloadApp.ReceivedHeader).Single();
        var hasStatus = !IsGrpc || (response.TrailingHeaders.TryGetValues("grpc-status", out var status) && status.Single() == "0");
        if (received != wanted || arrived != $"{sent}" || !hasStatus)
        {
            throw new IOException("The exchange was cut short.");
        }
    }

    private async Task HoldEventsAsync(Func<Task> onOpen, CancellationToken cancel)
    {
        using var response = await SendAsync(WorkloadApp.Events, sent: 0, wanted: 0, workload.AppMilliseconds, cancel);
        var events = await response.Content.ReadAsStreamAsync(cancel);
        var timestamp = new byte[sizeof(long)];
        await events.ReadExactlyAsync(timestamp, cancel);
        await onOpen();

        var now = Stopwatch.GetTimestamp();
        while (BitConverter.ToInt64(timestamp) < now)
        {
            await events.ReadExactlyAsync(timestamp, cancel);
        }
    }

    private async Task HoldEchoAsync(Func<Task> onOpen, CancellationToken cancel)
    {
        await EchoAsync(SmallBytes, cancel);
        await onOpen();
        await EchoAsync(SmallBytes, cancel);
    }

    private async Task<HttpResponseMessage> SendAsync(string path, int sent, int wanted, int appMilliseconds, CancellationToken cancel)
    {
        var hasBody = sent > 0 || IsGrpc;
        var request = new HttpRequestMessage(hasBody ? HttpMethod.Post : HttpMethod.Get, UriOf(hasTls ? "https" : "http", path))
        {
            Version = workload.Protocol == WorkloadProtocol.Http1 ? HttpVersion.Version11 : HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { { WorkloadApp.SizeHeader, $"{wanted}" }, { WorkloadApp.DelayHeader, $"{appMilliseconds}" } },
            Content = hasBody ? new StreamedMessages((body, stop) => WorkloadApp.WriteAsync(body, sent, stop)) : null,
        };
        if (IsGrpc)
        {
            request.Headers.Add("te", "trailers");
            request.Content!.Headers.ContentType = new MediaTypeHeaderValue(NeighborApp.Grpc);
        }

        var response = await Http.SendAsync(request, cancel);
        if (!response.Headers.Contains(WorkloadApp.ReceivedHeader))
        {
            using var refusal = response;
            var reason = IsGrpc ? $"{refusal.Headers}" : await refusal.Content.ReadAsStringAsync(cancel);
            throw new IOException($"{(int)refusal.StatusCode} {reason}".ReplaceLineEndings(" "));
        }

        return response;
    }

    private async Task EchoAsync(int bytes, CancellationToken cancel)
    {
        var echo = _echo ??= await ConnectAsync(cancel);
        await Task.WhenAll(WorkloadApp.WriteAsync(echo, bytes, cancel), ReadAsync());

        async Task ReadAsync()
        {
            for (var left = bytes; left > 0; left -= WorkloadApp.Piece.Length)
            {
                await echo.ReadExactlyAsync(WorkloadApp.Piece.AsMemory(0, Math.Min(left, WorkloadApp.Piece.Length)), cancel);
            }
        }
    }

    private async Task<Stream> ConnectAsync(CancellationToken cancel)
    {
        if (workload.Protocol == WorkloadProtocol.Tcp)
        {
            return await NeighborPorts.ConnectAsync(ports.Tcp, cancel);
        }

        _webSocket = new ClientWebSocket();
        await _webSocket.ConnectAsync(UriOf(hasTls ? "wss" : "ws", "/socket"), Http, cancel);
        return WebSocketStream.Create(_webSocket, WebSocketMessageType.Binary);
    }

    private static Uri UriOf(string scheme, string path) => new($"{scheme}://{NeighborMesh.TlsHost}{path}");
}
