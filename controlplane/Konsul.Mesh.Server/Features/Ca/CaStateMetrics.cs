using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Exports the rotation stage, the issuer's health and the remaining lifetime of this server's certificate.</summary>
internal sealed class CaStateMetrics : IDisposable
{
    private readonly RotationStatusReader _rotation = new();
    private readonly IDisposable[] _observed;

    public CaStateMetrics(ReplicatedState state, ServerCertificate certificate, CaMetrics metrics, TimeProvider time) => _observed =
    [
        metrics.ObserveLeafExpiry(() => certificate.RemainingLife),
        .. metrics.ObserveRotation(
            () => state.View.Ca is { } ca ? ((int)_rotation.Read(ca, time.GetUtcNow()).Stage, ca.Roots.Length) : (0, 0)),
        .. metrics.ObserveIssuer(
            () => IssuerHealth.Read(state.View) is { } issuer ? (issuer.IsFailing, issuer.IsOverdue(time.GetUtcNow())) : null),
    ];

    public void Dispose() => Array.ForEach(_observed, o => o.Dispose());
}
