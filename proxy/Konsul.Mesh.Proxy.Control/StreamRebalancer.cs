using System.Threading.Channels;
using Grpc.Core;
using Konsul.Mesh.Net;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// Moves the discovery stream when its server sheds it, but only to a server that has room and accepts this proxy. Otherwise it stays.
/// </summary>
internal sealed class StreamRebalancer(ServerPool servers, DiscoveryClient discovery, ProxyNode node, TimeProvider transportTime)
{
    public async Task RunAsync(CancellationToken cancellation)
    {
        var shedBy = Channel.CreateBounded<string>(1);
        servers.Keepalive.Acknowledged += ack =>
        {
            if (ack.Shed)
                shedBy.Writer.TryWrite(discovery.Server);
        };
        await foreach (var server in shedBy.Reader.ReadAllAsync(cancellation))
            await MoveAsync(server, cancellation);
    }

    /// <summary>With one address, a new connection may still reach another server.</summary>
    public async Task<bool> MoveAsync(string from, CancellationToken cancellation)
    {
        for (var offset = 1; offset < Math.Max(2, servers.Addresses.Count); offset++)
        {
            var candidate = servers.CreateLink(discovery.ServerAfter(offset));
            if (await HasRoomAsync(candidate, cancellation) && discovery.TryRedirect(from, candidate.Address))
            {
                servers.Replace(servers.Link(candidate.Address), candidate);
                if (candidate.Address != from)
                    servers.Reset(servers.Link(from));
                return true;
            }

            candidate.Dispose();
        }

        return false;
    }

    private async Task<bool> HasRoomAsync(ServerLink link, CancellationToken cancellation)
    {
        using var deadline = new Deadline(ServerLink.ConnectTimeout, transportTime, cancellation);
        try
        {
            using var call = new Traffic.TrafficClient(link.Invoker).Report(servers.Headers, cancellationToken: deadline.Token);
            await call.RequestStream.WriteAsync(new ProxyReport { Node = node, Keepalive = new Keepalive() }, deadline.Token);
            return await call.ResponseStream.MoveNext(deadline.Token)
                && call.ResponseStream.Current.Keepalive is { HasLeader: true, HasRoom: true };
        }
        catch (Exception e) when (e is RpcException or IOException or HttpRequestException or InvalidOperationException
            or OperationCanceledException)
        {
            return false;
        }
    }
}
