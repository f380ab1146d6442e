using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Verification;

internal sealed record OutboundObservation(string Tls, string Protocol, string? ClientSubject);

/// <summary>Stands in for the inbound proxy once: demands a client certificate, notes what the outbound proxy negotiates, and hangs up.</summary>
[SuppressMessage("ApiDesign", "RS0030", Justification = "The benchmarks run on Linux, whose TLS can use a key in memory.")]
internal sealed class OutboundProbe : IAsyncDisposable
{
    private readonly X509Certificate2 _certificate;
    private readonly string _protocol;
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public OutboundProbe(X509Certificate2 certificate, string protocol)
    {
        _certificate = certificate;
        _protocol = protocol;
        _listener.Start();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public async Task<OutboundObservation> SeeAsync(
        ProgramProcess outbound, Uri trigger, TimeSpan deadline, TimeProvider time, CancellationToken cancel)
    {
        using var limit = new CancellationTokenSource(deadline, time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancel, limit.Token);
        var handshake = HandshakeAsync(both.Token);
        try
        {
            while (!handshake.IsCompleted)
            {
                outbound.ThrowIfEnded();
                using var asking = CancellationTokenSource.CreateLinkedTokenSource(both.Token);
                var ask = RequestAsync(trigger, asking.Token);
                await Task.WhenAny(handshake, ask);
                await Task.WhenAny(handshake, Task.Delay(TimeSpan.FromMilliseconds(50), time, both.Token));
                await asking.CancelAsync(); // a proxy may try the dead peer again for long; the first handshake is enough
                await ask;
            }

            return await handshake;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new BenchException($"{outbound.Name} made no connection to the listener it was given: {outbound.Output.Trim()}");
        }
    }

    public ValueTask DisposeAsync()
    {
        _listener.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task<OutboundObservation> HandshakeAsync(CancellationToken cancel)
    {
        using var client = await _listener.AcceptTcpClientAsync(cancel);
        await using var tls = new SslStream(client.GetStream());
        await tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
        {
            ServerCertificate = _certificate,
            ClientCertificateRequired = true,
            RemoteCertificateValidationCallback = (_, _, _, _) => true, // an absent one is what we want to see, and report
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            ApplicationProtocols = _protocol == "h2" ? [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11] : [SslApplicationProtocol.Http11],
        }, cancel);
        return new OutboundObservation(
            tls.SslProtocol.ToString(), tls.NegotiatedApplicationProtocol.ToString(), tls.RemoteCertificate?.Subject);
    }

    // Makes the proxy dial. The request fails, because the probe closes after the handshake.
    private static async Task RequestAsync(Uri trigger, CancellationToken cancel)
    {
        try
        {
            using var response = await Http.Client.GetAsync(trigger, cancel);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            // Not listening yet, disconnected, or canceled.
        }
    }
}
