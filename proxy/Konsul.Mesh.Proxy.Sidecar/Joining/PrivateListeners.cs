using System.Collections.Immutable;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Sidecar.AppUsers;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>
/// Gives each listener on 127.0.0.1 a twin on the app user's private address; see <see cref="UserRedirect"/>. The listener on 127.0.0.1
/// stays where its port is free: it serves the app without the rule, and tells other users why they are refused.
/// </summary>
internal sealed class PrivateListeners(UserRedirect redirect, Func<ProxySnapshot> inForce)
{
    private const string Shared = "127.0.0.1";

    private readonly string _address = redirect.Address.ToString();
    private readonly Lock _lock = new();

    /// <summary>The ports whose rule has been seen in force. A host that never had the rules has lost nothing.</summary>
    private readonly HashSet<int> _redirected = [];

    private ImmutableArray<OutboundListener> _last = [];

    /// <summary>The port of the listener that routes by Host, once another sidecar of the same user is found to have its twin.</summary>
    private int _takenPort;

    /// <summary>Reuses the array for an equal result, because the engine compares it by reference.</summary>
    /// <param name="hostRouted">The listener that routes by Host, which needs a twin even if the snapshot lacks it; may be null.</param>
    public ProxySnapshot AddTo(ProxySnapshot snapshot, OutboundListener? hostRouted)
    {
        var onShared = snapshot.Outbound.Append(hostRouted).OfType<OutboundListener>().Where(listener => listener.Address == Shared);
        var withTwin = onShared.Where(listener => listener.Port > 0 && listener.Port != _takenPort);
        var twins = withTwin.DistinctBy(listener => listener.Port).Select(TwinOf);
        ImmutableArray<OutboundListener> next = [.. snapshot.Outbound.Where(listener => !GivesWay(listener)), .. twins];
        _last = next.SequenceEqual(_last) ? _last : next;
        return snapshot with { Outbound = _last };
    }

    /// <summary>After a rejected snapshot, gives up the twin of the listener that routes by Host if it cannot be bound.</summary>
    /// <returns>Whether the snapshot should be tried again.</returns>
    public bool TryDropTwin(OutboundListener? hostRouted)
    {
        if (hostRouted is not { Port: > 0 and var port } || inForce().Outbound.Any(listener => listener.IsPrivate && listener.Port == port))
            return false;
        var isTaken = _takenPort != port && LocalListeners.BindError(new HostPort(_address, port)) is not null;
        _takenPort = isTaken ? port : _takenPort;
        return isTaken;
    }

    /// <summary>The upstream ports that the app no longer reaches at the private address. Thread-safe.</summary>
    /// <returns>Each with whether the app's calls fail, because another program has the port on 127.0.0.1.</returns>
    public List<(int Port, bool FailsCalls)> FindLostRules()
    {
        var listeners = inForce().Outbound;
        List<(int, bool)> lost = [];
        lock (_lock)
        {
            var upstreams = listeners.Where(listener => listener is { IsPrivate: true, Cluster.Length: > 0 });
            foreach (var port in upstreams.Select(twin => twin.Port))
            {
                var hasSharedPort = listeners.Any(listener => listener.Address == Shared && listener.Port == port);
                if (redirect.IsInForce(port))
                    _redirected.Add(port);
                else if (_redirected.Contains(port) || !hasSharedPort)
                    lost.Add((port, !hasSharedPort));
            }
        }

        return lost;
    }

    private OutboundListener TwinOf(OutboundListener listener) =>
        listener with { Name = ResourceNames.Upstream(_address, listener.Port), Address = _address, IsPrivate = true };

    /// <summary>
    /// Whether to leave a port of 127.0.0.1 to the program that has it. Without the rule a new upstream must not: it is rejected, and so
    /// tried again. One that is in force must, even after the rule is lost, or every later update would be rejected.
    /// </summary>
    private bool GivesWay(OutboundListener listener)
    {
        if (listener.Address != Shared)
            return false;
        var bound = inForce().Outbound.Where(other => other.Port == listener.Port).ToList();
        if (bound.Exists(other => other.Address == Shared))
            return false;
        var isServedPrivately = bound.Exists(other => other.IsPrivate) || redirect.IsInForce(listener.Port);
        return isServedPrivately && LocalListeners.BindError(new HostPort(Shared, listener.Port)) is not null;
    }
}
