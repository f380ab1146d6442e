using Konsul.Mesh.State;

namespace Konsul.Mesh.Discovery.Revisions;

/// <summary>The index that a server's streams share. The first stream that needs it after a write builds it. Thread-safe.</summary>
internal sealed class RevisionIndexCache(StateStore store)
{
    private readonly Lock _lock = new();
    private volatile RevisionIndex? _index;

    /// <summary>Every write in the result has fired its watches, so a translation whose watches have not fired reflects it.</summary>
    public RevisionIndex Get()
    {
        if (_index is { } known && ReferenceEquals(known.History, store.View.History))
            return known;

        lock (_lock)
        {
            var view = store.AnnouncedView;
            return ReferenceEquals(_index?.History, view.History) ? _index : _index = new RevisionIndex(view);
        }
    }
}
