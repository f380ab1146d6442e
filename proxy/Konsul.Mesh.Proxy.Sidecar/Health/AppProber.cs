using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Sidecar.Health;

/// <summary>Runs a probe against the app as the kubelet would, on a new connection each time.</summary>
/// <param name="hosted">Null to connect over sockets.</param>
internal sealed class AppProber(IHostedApp? hosted, BufferBudget? buffers)
{
    private const int MaxRedirects = 10;
    private const int Serving = 1;

    /// <summary>The request and response of grpc.health.v1 are encoded like these wrappers: a string and an enum in field 1.</summary>
    private static readonly Method<StringValue, Int32Value> HealthCheck = new(
        MethodType.Unary, "grpc.health.v1.Health", "Check",
        Marshallers.Create(request => request.ToByteArray(), StringValue.Parser.ParseFrom),
        Marshallers.Create(response => response.ToByteArray(), Int32Value.Parser.ParseFrom));

    public static AppProber OverSockets { get; } = new(hosted: null, buffers: null);

    /// <param name="userAgent">The kubelet's, by which apps recognize probes.</param>
    /// <returns>Null on success, else the reason. It never includes the app's response, since anyone may ask.</returns>
    public async Task<string?> RunAsync(ProbeOptions probe, string userAgent, TimeProvider time, CancellationToken cancellation)
    {
        using var deadline = new Deadline(probe.Timeout, time, cancellation);
        try
        {
            return await (probe.Kind switch
            {
                ProbeOptions.Http => GetAsync(probe, userAgent, deadline.Token),
                ProbeOptions.Grpc => CheckAsync(probe, deadline.Token),
                _ => ConnectAsync(probe, deadline.Token),
            });
        }
        catch (Exception e) when (e.GetBaseException() is AppNotListeningException notListening)
        {
            // The HTTP client would add a port, which an app in this process does not have.
            return notListening.Message;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or RpcException or OperationCanceledException
            or FormatException)
        {
            return deadline.HasExpired ? $"timed out after {probe.Timeout.TotalSeconds:0} s"
                : e is RpcException failure ? $"gRPC status {failure.StatusCode}"
                : e is HttpRequestException { InnerException: not SocketException } http ? $"HTTP request failed: {http.HttpRequestError}"
                : e.Message;
        }
    }

    private async Task<string?> ConnectAsync(ProbeOptions probe, CancellationToken cancellation)
    {
        if (hosted is not null)
        {
            using var connection = ConnectInMemory(probe);
            return null;
        }

        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(probe.Target.IdnHost, probe.Target.Port, cancellation);
        return null;
    }

    private async Task<string?> CheckAsync(ProbeOptions probe, CancellationToken cancellation)
    {
        var options = new GrpcChannelOptions { HttpHandler = NewHandler(probe), DisposeHttpClient = true };
        using var channel = GrpcChannel.ForAddress(probe.Target, options);
        using var call = channel.CreateCallInvoker().AsyncUnaryCall(
            HealthCheck, null, new CallOptions(cancellationToken: cancellation), new StringValue { Value = probe.Service });
        return (await call.ResponseAsync).Value == Serving ? null : "the gRPC service is not SERVING";
    }

    /// <summary>200 to 399 is a success. Redirects are followed on the same host; one to another host is a success.</summary>
    private async Task<string?> GetAsync(ProbeOptions probe, string userAgent, CancellationToken cancellation)
    {
        using var client = new HttpMessageInvoker(NewHandler(probe));
        var target = probe.Target;
        for (var requests = 0; requests < MaxRedirects; requests++)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, target);
            request.Headers.ConnectionClose = true;
            var defaults = new[] { (Name: "User-Agent", Value: userAgent), (Name: "Accept", Value: "*/*") }
                .ExceptBy(probe.Headers.Select(header => header.Name), header => header.Name, StringComparer.OrdinalIgnoreCase);
            foreach (var (name, value) in probe.Headers.Concat(defaults).Where(header => header.Value.Length > 0))
            {
                if (!request.Headers.TryAddWithoutValidation(name, value))
                    (request.Content ??= new ByteArrayContent([])).Headers.TryAddWithoutValidation(name, value);
            }

            using var response = await client.SendAsync(request, cancellation);
            var status = (int)response.StatusCode;
            if (status is not (301 or 302 or 303 or 307 or 308) || response.Headers.Location is not { } location)
                return status is >= 200 and < 400 ? null : $"HTTP status {status}";
            target = new Uri(target, location);
            if (target.Host != probe.Target.Host)
                return null;
            if (target.Scheme is not ("http" or "https"))
                return "redirected to an unsupported scheme";
        }

        return $"stopped after {MaxRedirects} redirects";
    }

    /// <exception cref="AppNotListeningException">The app is not serving.</exception>
    private MemorySocket ConnectInMemory(ProbeOptions probe)
    {
        var (own, appEnd) = MemorySocket.CreatePair(
            new IPEndPoint(IPAddress.Loopback, 0), new IPEndPoint(IPAddress.Loopback, probe.Target.Port), buffers!);
        return hosted!.TryAccept(appEnd, isHttp2: probe.Kind == ProbeOptions.Grpc, isFromPeers: false)
            ? own
            : throw new AppNotListeningException();
    }

    /// <summary>Like the kubelet, it does not verify the app's certificate. An app serves HTTPS only on a socket of its own.</summary>
    private SocketsHttpHandler NewHandler(ProbeOptions probe) => new()
    {
        ConnectCallback = probe.SocketPath is { } path ? (_, cancellation) => UnixSockets.ConnectAsync(path, cancellation)
            : hosted is null || probe.Target.Scheme == "https" ? null
            : (_, _) => new(ConnectInMemory(probe)),
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        ActivityHeadersPropagator = null,
        SslOptions = new SslClientAuthenticationOptions().SkippingVerification(),
    };

    private sealed class AppNotListeningException()
        : SocketException((int)SocketError.ConnectionRefused, "the app has not started, or has stopped");
}
