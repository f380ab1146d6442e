using System.Net.Security;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Transport.Mux;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>
/// Announces a renewed certificate for the connections that are still open under an older one, which peers would close when that expires.
/// See "Certificate renewal" in docs/internals/kmux.md.
/// </summary>
internal sealed class RenewalClient(MeshDialer dialer, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();

    /// <summary>Starts the announcements that are due. Called after a renewal, and periodically for retries.</summary>
    public void Announce(PeerCredentials? current)
    {
        if (current is null)
        {
            return;
        }

        var now = time.GetUtcNow();
        List<PeerStream> due;
        lock (_lock)
        {
            due = [.. dialer.Connections.Where(c => !ReferenceEquals(c.Identity, current.Identity) && IsDue(c, now))];
            due.ForEach(c => c.NextAnnouncement = now + ((c.Identity.NotAfter - now) / 4));
        }

        foreach (var batch in due.GroupBy(c => (c.Target, c.Link)).SelectMany(g => g.Chunk(RenewalMessage.MaxConnections)))
        {
            _ = Task.Run(() => AnnounceAsync(batch, current));
        }
    }

    public bool HasUnannounced(PeerCredentials? current)
    {
        lock (_lock)
        {
            return dialer.Connections.Any(c => !ReferenceEquals(c.Identity, current?.Identity));
        }
    }

    /// <summary>A link without streams is about to close.</summary>
    private static bool IsDue(PeerStream connection, DateTimeOffset now) =>
        connection is { Id: not null, Link: null or { OpenStreams: > 0 } }
        && connection.NextAnnouncement <= now && now < connection.Identity.NotAfter;

    private async Task AnnounceAsync(PeerStream[] connections, PeerCredentials current)
    {
        var (target, link) = (connections[0].Target, connections[0].Link);
        try
        {
            using var timeout = new CancellationTokenSource(ReplyTimeout, dialer.TransportTime);

            // A link carries its own announcement: behind a mesh gateway, a new connection may reach another instance.
            var stream = link?.TryOpen(MuxStream.Renewal)
                ?? await dialer.DialAsync(target, current, TlsRules.Renewal, null, timeout.Token);
            await using var owned = stream;
            if (stream is SslStream tls && tls.NegotiatedApplicationProtocol != TlsRules.Renewal)
            {
                throw new IOException("The peer does not support renewal.");
            }

            var message = RenewalMessage.Encode(current.Identity, connections.Select(c => c.Id!.Value));
            await stream.WriteAsync(message, timeout.Token);
            var accepted = new byte[connections.Length];
            await stream.ReadExactlyAsync(accepted, timeout.Token);
            lock (_lock)
            {
                foreach (var connection in connections.Where((_, i) => accepted[i] == 1))
                {
                    (connection.Identity, connection.NextAnnouncement) = (current.Identity, default);
                }
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            log.LogDebug("Cannot announce the renewed certificate to {Peer}: {Reason}", target, e.Message);
        }
    }
}
