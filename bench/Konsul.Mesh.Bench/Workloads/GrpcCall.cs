using System.Net;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>A call to <see cref="GrpcApp"/> that checks every message and the final status.</summary>
internal sealed class GrpcCall : HttpContent
{
    private readonly TaskCompletionSource<Stream> _requestBody = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _requestEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly byte[] _received = new byte[AppData.GrpcMessage.Length];
    private Task<HttpResponseMessage> _response = null!;
    private Stream? _responseBody;

    /// <summary>A client with a connection of its own.</summary>
    public static HttpClient CreateClient() => new(new SocketsHttpHandler { UseProxy = false });

    public static async Task VerifyUnaryAsync(ProxyPair pair, CancellationToken cancel)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(TimeSpan.FromSeconds(20));
        using var client = CreateClient();
        using var call = await StartAsync(client, pair.Address(GrpcApp.UnaryPath), deadline.Token);
        await call.SendAsync(deadline.Token);
        call._requestEnd.SetResult();
        await call.ReceiveAsync(deadline.Token);
        await call.FinishAsync(deadline.Token);
    }

    public static async Task<GrpcCall> StartAsync(HttpClient client, Uri address, CancellationToken cancel)
    {
        var call = new GrpcCall();
        var request = new HttpRequestMessage(HttpMethod.Post, address)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = call,
        };
        foreach (var header in AppData.GrpcHeaders().Select(h => h.Split(": ", 2)))
        {
            _ = request.Headers.TryAddWithoutValidation(header[0], header[1]) || call.Headers.TryAddWithoutValidation(header[0], header[1]);
        }

        call._response = client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
        await await Task.WhenAny(call._requestBody.Task, call._response);
        return call;
    }

    public async ValueTask SendAsync(CancellationToken cancel)
    {
        var body = await _requestBody.Task.WaitAsync(cancel);
        await body.WriteAsync(AppData.GrpcMessage, cancel);
        await body.FlushAsync(cancel);
    }

    public async ValueTask ReceiveAsync(CancellationToken cancel)
    {
        _responseBody ??= await (await _response).EnsureSuccessStatusCode().Content.ReadAsStreamAsync(cancel);
        await _responseBody.ReadExactlyAsync(_received, cancel);
        if (!_received.AsSpan().SequenceEqual(AppData.GrpcMessage))
        {
            throw new BenchException("a gRPC response message differs from the request message");
        }
    }

    public async Task FinishAsync(CancellationToken cancel)
    {
        _requestEnd.TrySetResult();
        using var response = await _response;
        var unexpected = await (_responseBody ?? await response.Content.ReadAsStreamAsync(cancel)).ReadAsync(_received, cancel);
        if (unexpected > 0 || !response.TrailingHeaders.TryGetValues("grpc-status", out var status) || status.Single() != "0")
        {
            throw new BenchException($"a gRPC call ended with {unexpected} unexpected bytes and the trailers '{response.TrailingHeaders}'");
        }
    }

    protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
    {
        _requestBody.TrySetResult(stream);
        await _requestEnd.Task;
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }

    protected override void Dispose(bool disposing)
    {
        _requestEnd.TrySetResult();
        base.Dispose(disposing);
    }
}
