using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Kestrel;

/// <summary>Tracks the tunnels of the HTTP/1.1 connections that Kestrel has given back, and drains them when the proxy stops.</summary>
internal sealed class UpgradedConnections
{
    /// <summary>How long aborted tunnels get to finish, so that they are still logged. Kestrel waits as long for its requests.</summary>
    private static readonly TimeSpan AbortTimeout = TimeSpan.FromSeconds(1);

    private readonly HashSet<Tunnel> _open = [];
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isStopping;

    /// <summary>Called while Kestrel still has the connection, so that a drain finds it in one place or the other.</summary>
    public void Add(Tunnel tunnel)
    {
        lock (_open)
        {
            _open.Add(tunnel);
        }
    }

    /// <summary>Called when the tunnel has ended and its connection is closed.</summary>
    public void Remove(Tunnel tunnel)
    {
        lock (_open)
        {
            _open.Remove(tunnel);
            if (_isStopping && _open.Count == 0)
            {
                _drained.TrySetResult();
            }
        }
    }

    /// <summary>Called once Kestrel has stopped. Waits for the tunnels, and aborts those left at <paramref name="limit"/>.</summary>
    public async Task StopAsync(CancellationToken limit)
    {
        lock (_open)
        {
            _isStopping = true;
            if (_open.Count == 0)
            {
                return;
            }
        }

        await _drained.Task.WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Tunnel[] left;
        lock (_open)
        {
            left = [.. _open];
        }

        Array.ForEach(left, tunnel => tunnel.Abort());
        await _drained.Task.WaitAsync(AbortTimeout, TimeProvider.System, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
