using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Core.Management;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core;

/// <summary>Hot restart: passes the listening sockets and their backlogs to a new process, so that no connection is refused.</summary>
public sealed partial class ProxyEngine
{
    /// <summary>The previous process's mTLS address; null if there is none or a snapshot has claimed it.</summary>
    public IPEndPoint? InheritedInbound => _listeners.InheritedInbound;

    /// <summary>Whether any inherited sockets are unclaimed. They accept nothing until a snapshot claims them.</summary>
    public bool HasUnusedListeners => _listeners.Waiting > 0;

    /// <summary>Adopts a socket from the previous process's <see cref="OfferListenersAsync"/>. Call before the first snapshot.</summary>
    public void Inherit(string name, Socket listening) => _listeners.Inherit(name, listening);

    /// <summary>Whether an outbound listener's socket was inherited.</summary>
    public bool Inherits(string listener, IPEndPoint address) => _listeners.Has(ListenerPlan.KeyOf(listener, address));

    /// <summary>Closes the listeners that no snapshot has claimed.</summary>
    public Task DropUnusedListenersAsync() => WriteAsync(_listeners.Stop);

    /// <summary>
    /// Returns the listening sockets by name for the new process. This process accepts on them until it drains, but binds no new ones.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, Socket>> OfferListenersAsync()
    {
        IReadOnlyDictionary<string, Socket> offered = new Dictionary<string, Socket>();
        await WriteAsync(() => offered = _listeners.Offer(_model.Listeners));
        return offered;
    }

    /// <summary>Resumes ownership of the listeners after a failed hot restart.</summary>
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
        await _writer.WaitAsync();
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
