namespace Konsul.Mesh.Ca.Rotation;

/// <summary>The times of a rotation.</summary>
public sealed record RotationPolicy
{
    /// <summary>The fraction of a root's lifetime remaining when rotation starts.</summary>
    public const double ShareLeft = 0.2;

    public static readonly TimeSpan DefaultPublishWait = TimeSpan.FromMinutes(5);
    public static readonly TimeSpan DefaultSkew = TimeSpan.FromMinutes(5);

    /// <summary>The longest life of leaves that the active root has signed. Default 72 h.</summary>
    public TimeSpan LeafLifetime { get; init; } = LeafPolicy.DefaultLifetime;

    /// <summary>How long a published root waits for acknowledgements. Default 5 min.</summary>
    public TimeSpan PublishWait { get; init; } = DefaultPublishWait;

    /// <summary>Added to the last leaf's lifetime, for clock skew and servers that see the activation late. Default 5 min.</summary>
    public TimeSpan Skew { get; init; } = DefaultSkew;

    /// <summary>When the old root can be removed if replaced now: the earlier of its last leaf's expiry and its own, plus skew.</summary>
    public DateTimeOffset TrustUntil(RotationRoot old, DateTimeOffset now)
    {
        var lapsed = now + LeafLifetime + Skew;

        // With the full skew, intermediates that last only minutes would fill the trust bundle after they have expired.
        var tenth = (old.NotAfter - old.NotBefore) / 10;
        var expired = old.NotAfter + (old.IsIntermediate && tenth < Skew ? tenth : Skew);
        return lapsed < expired ? lapsed : expired;
    }

    /// <summary>
    /// When automatic rotation starts: with a fifth of the lifetime left, or earlier if publishing and two leaf lifetimes need longer, but
    /// never in the first half. Replacing an intermediate CA takes the mesh out of its organisation's PKI, so that waits as long as is
    /// safe.
    /// </summary>
    public DateTimeOffset RenewAt(RotationRoot active) => Before(active, active.IsIntermediate ? 0 : ShareLeft);

    /// <summary>From when the operator is reminded to renew an imported intermediate CA: always before <see cref="RenewAt"/>.</summary>
    public DateTimeOffset WarnAt(RotationRoot active) => RenewAt(active) - ((active.NotAfter - active.NotBefore) * ShareLeft);

    private DateTimeOffset Before(RotationRoot active, double share)
    {
        var life = active.NotAfter - active.NotBefore;
        var needed = PublishWait + (2 * LeafLifetime) + Skew;
        var left = life * share > needed ? life * share : needed;
        return active.NotAfter - (left < life / 2 ? left : life / 2);
    }
}
