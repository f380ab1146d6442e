using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Wire.Directories;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>The connections to one server, HTTP/2 over TLS; gRPC and HTTP API share them.</summary>
internal sealed class ServerLink : IDisposable
{
    /// <summary>Fixed: konsul-proxy turns off dynamic window sizing, which follows every keepalive with a PING.</summary>
    private const int StreamWindow = 512 * 1024;

    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>A server that owes a response and sends nothing at all for this long may be dead. Anything less is slow.</summary>
    public static readonly TimeSpan SilenceTimeout = TimeSpan.FromSeconds(4.5);

    /// <summary>Set on an app's request, which keeps the <c>User-Agent</c> that it has or lacks.</summary>
    public static readonly HttpRequestOptionsKey<bool> Relayed = new("relayed");

    /// <summary>Unlike a handshake, a TCP connect is cheap to repeat, and SYN backoff would delay recovery from a partition.</summary>
    private static readonly TimeSpan TcpConnectTimeout = TimeSpan.FromSeconds(4);

    /// <summary>Closes a silent connection for which no replacement was found.</summary>
    private static readonly TimeSpan PingTimeout = TimeSpan.FromMinutes(1);

    private readonly HttpMessageInvoker _http;
    private readonly GrpcChannel _channel;

    /// <summary>The pool's reference, and one for each request that awaits its response.</summary>
    private int _references = 1;

    /// <param name="address">host:port</param>
    /// <param name="validate">The only validation of the server's certificate.</param>
    /// <param name="leaf">Supplies the client certificate for each handshake; null presents none.</param>
    /// <param name="connectTimeout">By default <see cref="ConnectTimeout"/>.</param>
    public ServerLink(
        string address, RemoteCertificateValidationCallback validate, TimeProvider time,
        Func<X509Certificate2?>? leaf = null, TimeSpan? connectTimeout = null,
        Action<SslClientAuthenticationOptions>? configureTls = null)
    {
        (Address, Activity) = (address, new LinkActivity(time));
        var handler = GrpcHttpHandler.Create();
        var outer = new PlaintextPortHandler(handler, () => Spelling["server"]);
        handler.ConnectTimeout = connectTimeout ?? ConnectTimeout;
        handler.ConnectCallback = (context, cancellation) => ConnectAsync(context.DnsEndPoint, SocketPath, time, cancellation);
        handler.KeepAlivePingTimeout = PingTimeout;
        handler.InitialHttp2StreamWindowSize = StreamWindow;
        handler.PlaintextStreamFilter = (context, _) => ValueTask.FromResult(Activity.Track(context.PlaintextStream));
        handler.SslOptions = new SslClientAuthenticationOptions
        {
            EnabledSslProtocols = TlsVersions.Available,
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
            {
                outer.SpeaksTls = true;
                return validate(sender, certificate, chain, errors);
            },
            CertificateChainPolicy = ChainPolicies.TrustingNothing(),
        };
        if (leaf is not null)
        {
            handler.SslOptions.Presenting(leaf);
        }

        configureTls?.Invoke(handler.SslOptions);
        _http = new HttpMessageInvoker(outer);
        _channel = GrpcChannel.ForAddress(
            $"https://{address}", new GrpcChannelOptions { HttpHandler = outer, MaxReceiveMessageSize = DirectoryDelta.MaxMessageBytes });
        Invoker = _channel.CreateCallInvoker();
    }

    public string Address { get; }

    /// <summary>A Unix socket that leads to the server. It is dialed instead of <see cref="Address"/>.</summary>
    public string? SocketPath { get; init; }

    public OptionSpelling Spelling { get; init; } = OptionSpelling.Flags;

    public CallInvoker Invoker { get; }

    /// <summary>The timestamp of the last accepted heartbeat, which shows that the server had a leader; 0 before the first.</summary>
    public long LastHeartbeat { get; set; }

    /// <summary>The timestamp of the last registration or heartbeat that got a 500; 0 if none did.</summary>
    public long LastServerError { get; set; }

    public LinkActivity Activity { get; }

    /// <summary>Opens a connection without TLS.</summary>
    /// <param name="socketPath">If set, it is dialed instead of <paramref name="server"/>.</param>
    public static ValueTask<Stream> ConnectAsync(
        DnsEndPoint server, string? socketPath, TimeProvider time, CancellationToken cancellation) =>
        socketPath is null ? ConnectAsync(server, time, cancellation) : UnixSockets.ConnectAsync(socketPath, cancellation);

    /// <param name="request">Its address is replaced by this server's and <paramref name="rawTarget"/>.</param>
    /// <param name="rawTarget">The exact path and query; '%2F' is preserved.</param>
    public async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, string rawTarget, CancellationToken cancellation)
    {
        request.RequestUri = ApiCall.ExactUri($"https://{Address}{rawTarget}");
        request.Version = HttpVersion.Version20;
        request.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
        if (!request.Options.TryGetValue(Relayed, out _))
        {
            UserAgentHandler.AddTo(request);
        }

        try
        {
            return await _http.SendAsync(request, cancellation);
        }
        catch (Exception e) when (e is ObjectDisposedException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            // The link was reset meanwhile, or connecting timed out.
            throw new HttpRequestException(HttpRequestError.ConnectionError, "The connection could not be established.", e);
        }
    }

    /// <exception cref="HttpRequestException">The server cannot be reached.</exception>
    public async Task<bool> HasLeaderAsync(CancellationToken cancellation)
    {
        // Any status counts: an operator may have blocked the path.
        using var request = new HttpRequestMessage();
        using var response = await SendAsync(request, "/v1/status/leader", cancellation);
        return (await response.Content.ReadAsStringAsync(cancellation)).Trim() != "\"\"";
    }

    /// <summary>False once the last reference was released.</summary>
    public bool TryAddReference()
    {
        for (var count = Volatile.Read(ref _references); count > 0; count = Volatile.Read(ref _references))
        {
            if (Interlocked.CompareExchange(ref _references, count + 1, count) == count)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Releasing the last reference disposes the link.</summary>
    public void Release()
    {
        if (Interlocked.Decrement(ref _references) == 0)
        {
            Dispose();
        }
    }

    public void Dispose()
    {
        _channel.Dispose();
        _http.Dispose();
    }

    /// <summary>In random order, so that reconnecting can get away from a server that accepts but does not work.</summary>
    private static async ValueTask<Stream> ConnectAsync(DnsEndPoint server, TimeProvider time, CancellationToken cancellation)
    {
        var endpoints = await HappyEyeballs.ResolveAsync(server.Host, server.Port, cancellation);
        RandomNumberGenerator.Shuffle(endpoints.AsSpan());
        using var deadline = new Deadline(TcpConnectTimeout, time, cancellation);
        try
        {
            return new NetworkStream(await HappyEyeballs.ConnectAsync(endpoints, deadline.Token), ownsSocket: true);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }
    }
}
