using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>Hot restart: passes the listening sockets and their backlogs to a new process, so that no connection is refused.</summary>
public sealed class ListenerHandover
{
    private readonly ListenerSet _listeners;
    private readonly PublishedModel _model;
    private readonly SnapshotApplier _applier;
    private readonly ConfigurationLock _lock;
    private readonly ILogger _log;

    internal ListenerHandover(ListenerSet listeners, PublishedModel model, SnapshotApplier applier, ConfigurationLock changes, ILogger log)
    {
        _listeners = listeners;
        _model = model;
        _applier = applier;
        _lock = changes;
        _log = log;
    }

    /// <summary>The previous process's mTLS address; null if there is none or a snapshot has claimed it.</summary>
    public IPEndPoint? InheritedInbound => _listeners.InheritedInbound;

    /// <summary>Whether any inherited sockets are unclaimed. They accept nothing until a snapshot claims them.</summary>
    public bool HasUnusedListeners => _listeners.Waiting > 0;

    /// <summary>Adopts a socket from the previous process's <see cref="OfferListenersAsync"/>. Call before the first snapshot.</summary>
    public void Inherit(string name, Socket listening) => _listeners.Inherit(name, listening);

    /// <summary>Whether an outbound listener's socket was inherited.</summary>
    public bool Inherits(string listener, IPEndPoint address) => _listeners.Has(ListenerPlan.KeyOf(listener, address));

    /// <summary>Closes the listeners that no snapshot has claimed.</summary>
    public async Task DropUnusedListenersAsync()
    {
        using var held = await _lock.EnterAsync();
        _listeners.Stop();
    }

    /// <summary>
    /// Returns the listening sockets by name for the new process. This process accepts on them until it drains, but binds no new ones.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, Socket>> OfferListenersAsync()
    {
        using var held = await _lock.EnterAsync();
        return _listeners.Offer(_model.Current.Listeners);
    }

    /// <summary>Resumes ownership of the listeners after a failed hot restart, and binds those that were left to the new process.</summary>
    public async Task KeepListenersAsync()
    {
        using var held = await _lock.EnterAsync();
        _listeners.Keep(_model.Current.Listeners);
        if (_lock.IsDraining || _model.Snapshot.Version == 0)
        {
            return;
        }

        if (_applier.Apply(_model.Snapshot) is { } refusal)
        {
            _log.LogError("Cannot bind listeners after the aborted hot restart: {Reason}", refusal);
        }
    }
}
