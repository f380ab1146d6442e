using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;

namespace Konsul.Mesh.TestKit.Neighbors;

/// <summary>The loopback ports at which clients reach the three apps. Each client that it creates has its own connections.</summary>
public sealed record NeighborPorts(int Http, int Grpc, int Tcp)
{
    /// <summary>Attaches a handler to the caller's library. If it is set, only clients on raw sockets use the ports.</summary>
    public Func<SocketsHttpHandler, HttpMessageHandler>? InProcess { get; init; }

    /// <summary>Follows a service's name in the host that the library is asked for.</summary>
    public string HostSuffix { get; init; } = "";

    public HttpClient CreateHttpClient() => CreateClient("http", Http);

    public HttpClient CreateGrpcClient() => CreateClient("grpc", Grpc);

    /// <summary>A connection that ends with a reset, so that thousands of them leave no sockets in TIME_WAIT.</summary>
    public static async Task<NetworkStream> ConnectAsync(int port, CancellationToken cancel)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            LingerState = new LingerOption(enable: true, seconds: 0),
        };
        await socket.ConnectAsync(IPAddress.Loopback, port, cancel);
        return new NetworkStream(socket, ownsSocket: true);
    }

    internal static HttpRequestMessage GrpcCall(string method, HttpContent content)
    {
        content.Headers.ContentType = new MediaTypeHeaderValue(NeighborApp.Grpc);
        return new HttpRequestMessage(HttpMethod.Post, method)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { { "te", "trailers" } },
            Content = content,
        };
    }

    /// <returns>The response, once its headers have arrived.</returns>
    /// <exception cref="IOException">A proxy has answered in the app's place.</exception>
    internal static async Task<HttpResponseMessage> SendAsync(HttpClient client, HttpRequestMessage request, CancellationToken cancel)
    {
        var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
        if (response.IsSuccessStatusCode && !response.Headers.Contains("grpc-status"))
        {
            return response;
        }

        using (response)
        {
            throw new IOException($"{(int)response.StatusCode} {response.Headers}".ReplaceLineEndings("; "));
        }
    }

    private HttpClient CreateClient(string service, int port)
    {
        var handler = new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 };
        return new HttpClient(InProcess?.Invoke(handler) ?? handler)
        {
            BaseAddress = new Uri(InProcess is null ? $"http://127.0.0.1:{port}" : $"http://{service}{HostSuffix}"),
            Timeout = Timeout.InfiniteTimeSpan,
        };
    }
}
