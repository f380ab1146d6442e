using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>Decides when responses tell clients to close the connection: once the proxy drains, and while memory is short.</summary>
internal sealed class DrainState(BufferBudget buffers)
{
    private volatile bool _isDraining;

    public bool IsDraining => _isDraining;

    public bool ClosesConnections => _isDraining || (buffers.Pressure >= Pressure.Refuse && buffers.IsCrowded);

    public void Start() => _isDraining = true;
}
