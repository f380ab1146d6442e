using System.Collections.Concurrent;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>
/// Moves open connections to the certificate that their peer has renewed. A renewal names each connection by a secret of its handshake, so
/// it extends neither those of another instance of the service nor those made with a stolen key.
/// </summary>
internal sealed class RenewalServer(IdentityState identity, ProxyEngineOptions options, TimeProvider time)
{
    private readonly ConcurrentDictionary<UInt128, PeerSession> _sessions = new();

    public void Add(PeerSession session)
    {
        if (session.ConnectionId is { } id)
        {
            _sessions[id] = session;
        }
    }

    public void Remove(PeerSession session)
    {
        if (session.ConnectionId is { } id)
        {
            _sessions.TryRemove(id, out _);
        }
    }

    /// <summary>Reads one message, replies and closes <paramref name="stream"/>.</summary>
    public async Task ServeAsync(Stream stream)
    {
        await using var owned = stream;
        using var deadline = new CancellationTokenSource(options.HandshakeTimeout, options.TransportTime);
        try
        {
            var renewal = await RenewalMessage.ReadAsync(stream, deadline.Token);
            await stream.WriteAsync(Apply(renewal), deadline.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client logs the missing reply and tries again.
        }
    }

    /// <returns>For each connection, 1 when it was renewed and 0 otherwise.</returns>
    private byte[] Apply(RenewalMessage renewal)
    {
        var first = renewal.Connections.Select(_sessions.GetValueOrDefault).FirstOrDefault(session => session is not null);
        var bundle = first?.BundleIn(identity) ?? TrustBundle.Empty;
        var result = SvidVerifier.For(bundle).Verify(renewal.Leaf, renewal.Intermediates, time.GetUtcNow(), SvidUsage.Client);
        var reply = new byte[renewal.Connections.Length];
        for (var i = 0; result.Accepted && i < reply.Length; i++)
        {
            if (_sessions.TryGetValue(renewal.Connections[i], out var session) && session.Peer.Equals(result.Id))
            {
                session.Renew(renewal, bundle);
                reply[i] = 1;
            }
        }

        return reply;
    }
}
