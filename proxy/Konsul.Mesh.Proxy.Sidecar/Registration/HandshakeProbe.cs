using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Sidecar.Registration;

/// <summary>
/// Finds a frozen proxyless server. The kernel still accepts its connections, but only the process can answer a TLS handshake.
/// Handshakes run in the background, so a frozen app delays no heartbeat.
/// </summary>
/// <param name="identity">Presented to the server, because gRPC's C core logs every handshake that fails.</param>
internal sealed class HandshakeProbe(Func<WorkloadIdentity?> identity)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private Task<bool>? _handshake;
    private long? _startedAt;
    private bool _isFrozen;

    /// <returns>Null unless the last handshake got no answer.</returns>
    public async Task<string?> CheckAsync(HostPort server, TimeProvider time, CancellationToken cancellation)
    {
        if (_handshake is { IsCompleted: true })
            (_isFrozen, _handshake) = (!await _handshake, null);
        var isDue = _isFrozen || _startedAt is not { } started || time.GetElapsedTime(started) >= Interval;
        if (_handshake is null && isDue && identity() is { } own)
            (_startedAt, _handshake) = (time.GetTimestamp(), AnswersAsync(server, own, time, cancellation));
        return _isFrozen ? $"{server} did not answer a TLS handshake within {Timeout.TotalSeconds:0} s." : null;
    }

    /// <summary>A refusal is an answer too. Nothing is sent after the handshake, so any certificate will do.</summary>
    private static async Task<bool> AnswersAsync(HostPort server, WorkloadIdentity own, TimeProvider time, CancellationToken cancellation)
    {
        using var deadline = new Deadline(Timeout, time, cancellation);
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "",
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            ClientCertificateContext = own.Handshake,
        }.SkippingVerification();
        try
        {
            using var socket = await HappyEyeballs.ConnectAsync(server.Host, server.Port, deadline.Token);
            await using var tls = new SslStream(new NetworkStream(socket));
            await tls.AuthenticateAsClientAsync(options, deadline.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException or OperationCanceledException)
        {
            return !deadline.HasExpired;
        }
    }
}
