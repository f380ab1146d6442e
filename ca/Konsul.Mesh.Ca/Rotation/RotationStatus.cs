using System.Collections.Immutable;

namespace Konsul.Mesh.Ca.Rotation;

/// <summary>The state of the roots from which the planner decides the next step.</summary>
public sealed record RotationStatus
{
    public required DateTimeOffset Now { get; init; }

    /// <summary>The root that signs.</summary>
    public required RotationRoot Active { get; init; }

    /// <summary>Null while no rotation waits for its activation.</summary>
    public PendingRoot? Pending { get; init; }

    /// <summary>Roots that signed once and are still trusted.</summary>
    public ImmutableArray<RotationRoot> Retired { get; init; } = [];

    /// <summary>Whether all servers and connected proxies have acknowledged the trust bundle with the pending root.</summary>
    public bool Acknowledged { get; init; }

    /// <summary>False soon after a start or a clock step, when <see cref="Now"/> is no reason to add or remove a root.</summary>
    public bool IsClockSteady { get; init; } = true;

    /// <summary>Whether an external issuer is to renew the CA. No generated root then replaces an intermediate.</summary>
    public bool HasIssuer { get; init; }

    public RotationStage Stage =>
        Pending is not null ? RotationStage.Publishing : Retired.IsEmpty ? RotationStage.Idle : RotationStage.Retiring;
}
