using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Management;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>One process follows another: the listening sockets go over, with the clients that wait there, and nobody is refused.</summary>
public sealed partial class ProxyEngine
{
    /// <summary>Where the process before this one took mTLS; null without one, and once a snapshot has named it.</summary>
    public IPEndPoint? InheritedInbound => _listeners.InheritedInbound;

    /// <summary>Whether sockets of the process before this one are still to be named by a snapshot. They accept nothing until then.</summary>
    public bool HasUnusedListeners => _listeners.Waiting > 0;

    /// <summary>Takes a socket that <see cref="OfferListenersAsync"/> of the process before gave under this name. Before the first snapshot.</summary>
    public void Inherit(string name, Socket listening) => _listeners.Inherit(name, listening);

    /// <summary>Whether the process before this one gave the socket for an outbound listener.</summary>
    public bool Inherits(string listener, IPEndPoint address) => _listeners.Has(ListenerPlan.KeyOf(listener, address));

    /// <summary>Closes what no snapshot has named.</summary>
    public Task DropUnusedListenersAsync() => WriteAsync(_listeners.Stop);

    /// <summary>
    /// The listening sockets by name, for a process that is to follow. This one goes on with them until it drains; what snapshots ask for beyond
    /// them is left to the other one.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, Socket>> OfferListenersAsync()
    {
        IReadOnlyDictionary<string, Socket> offered = new Dictionary<string, Socket>();
        await WriteAsync(() => offered = _listeners.Offer(_model.Listeners)).ConfigureAwait(false);
        return offered;
    }

    /// <summary>The other process did not come to follow.</summary>
    public Task KeepListenersAsync() => WriteAsync(() =>
    {
        _listeners.Keep(_model.Listeners);
        if (!_draining && _model.Snapshot.Version > 0 && Apply(_model.Snapshot) is { } refusal)
        {
            _log.LogError("Cannot bind listeners after the aborted hot restart: {Reason}", refusal);
        }
    });

    private async Task WriteAsync(Action change)
    {
        await _writer.WaitAsync().ConfigureAwait(false);
        try
        {
            change();
        }
        finally
        {
            _writer.Release();
        }
    }
}
