using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Listeners;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>Holds the model in force. Traffic reads it without a lock, and only <see cref="SnapshotApplier"/> replaces it.</summary>
internal sealed class PublishedModel
{
    private volatile EngineModel _current = EngineModel.Empty;

    public EngineModel Current
    {
        get => _current;
        set => _current = value;
    }

    public ProxySnapshot Snapshot => _current.Snapshot;

    public IEnumerable<ListenerState> Listeners => _current.Listeners.Values;
}
