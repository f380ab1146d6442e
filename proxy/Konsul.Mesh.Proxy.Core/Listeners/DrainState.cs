namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Set once the proxy starts draining: from then on responses tell clients to close the connection.</summary>
internal sealed class DrainState
{
    private volatile bool _isDraining;

    public bool IsDraining => _isDraining;

    public void Start() => _isDraining = true;
}
