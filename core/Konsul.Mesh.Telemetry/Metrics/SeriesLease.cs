namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>Keeps expired series in their collectors while this object is reachable. Store it with the cached children.</summary>
internal sealed class SeriesLease
{
    private readonly List<object> _tokens = [];

    public void Hold(WeakReference token)
    {
        var target = token.Target ?? new object();
        token.Target = target;
        lock (_tokens)
        {
            _tokens.Add(target);
        }
    }
}
