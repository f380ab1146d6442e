using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Makes the clients of a rejected instance reconnect, for as long as it <see cref="InboundListener.ShedsCalls"/>.</summary>
/// <remarks>
/// During a grace period, HTTP clients are asked to leave, and callers' proxies learn of the rejection, so that no client comes back. Then
/// connections and streams are closed in the same way as those that an intention denies. Ordinary requests finish. Whatever a peer opens
/// after the grace period is its last resort, and stays.
/// </remarks>
/// <param name="peers">Knows the connections of peers.</param>
/// <param name="plaintext">Knows those of clients outside the mesh.</param>
internal sealed class CallShedder(ConnectionAuthorizer peers, OpenTcpConnections plaintext, TimeProvider time)
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>A gRPC stream whose server has sent nothing looks like a slow unary call, so it gets longer.</summary>
    private static readonly TimeSpan SilentGrpcGrace = TimeSpan.FromSeconds(30);

    private volatile Period? _period;

    public void Publish(bool shedsCalls) => _period = shedsCalls ? _period ?? new Period(time.GetTimestamp()) : null;

    public void Sweep()
    {
        if (_period is not { } period)
        {
            return;
        }

        if (time.GetElapsedTime(period.Started) < Grace)
        {
            foreach (var connection in peers.Connections)
            {
                connection.Leave();
            }

            return;
        }

        if (!period.HasEvicted)
        {
            period.HasEvicted = true;
            EvictConnections();
        }

        // A request that was in flight can turn into a stream at any time.
        foreach (var connection in peers.Connections)
        {
            connection.Requests.AbortWhere(request => IsStreamToClose(request.Describe(), period), ResponseFlag.REJ);
        }
    }

    private void EvictConnections()
    {
        plaintext.EvictUnchecked();
        foreach (var connection in peers.Connections)
        {
            connection.Evict();
        }
    }

    /// <summary>An ordinary response may lack a length too, so each has the grace period in which to end.</summary>
    private bool IsStreamToClose(in OpenRequest request, Period period)
    {
        var isLastResort = time.GetElapsedTime(period.Started, request.Started) >= Grace;
        if (isLastResort)
        {
            return false;
        }

        return request.StreamingSince is { } since
            ? time.GetElapsedTime(since) >= Grace
            : request.IsGrpc && time.GetElapsedTime(period.Started) >= SilentGrpcGrace;
    }

    /// <param name="Started">A timestamp.</param>
    private sealed record Period(long Started)
    {
        public bool HasEvicted { get; set; }
    }
}
