namespace Konsul.Mesh.Ca.Rotation;

/// <summary>
/// Plans a rotation as a pure function, so that a new leader can resume it. A root is trusted everywhere before it signs, and stops signing
/// long before it is removed, so peers always accept every valid leaf.
/// </summary>
public static class RotationPlanner
{
    /// <summary>Limits the trust bundle's size, since every proxy receives it.</summary>
    public const int MaxRoots = 8;

    /// <summary>The minimum publishing time, because a reconnecting proxy is not counted as connected.</summary>
    public static readonly TimeSpan Settle = TimeSpan.FromSeconds(3);

    public static RotationStep Next(RotationStatus status, RotationPolicy policy)
    {
        if (status.IsClockSteady && status.Retired.FirstOrDefault(r => r.TrustedUntil <= status.Now) is { } lapsed)
        {
            return new RotationStep(RotationAction.Remove, lapsed.Id, "all of its leaves have expired");
        }

        return status.Pending is { } pending ? Activation(status, pending) : Renewal(status, policy);
    }

    private static RotationStep Activation(RotationStatus status, PendingRoot pending)
    {
        if (status.Acknowledged && status.Now >= pending.PublishedAt + Settle)
        {
            return new RotationStep(RotationAction.Activate, pending.Id, "all servers and connected proxies have acknowledged it");
        }

        return status.Now >= pending.WaitUntil
            ? new RotationStep(RotationAction.Activate, pending.Id, "--ca-publish-wait has elapsed")
            : new RotationStep(RotationAction.Wait, pending.Id, "waiting for acknowledgements", NextRemoval(status, pending.WaitUntil));
    }

    private static RotationStep Renewal(RotationStatus status, RotationPolicy policy)
    {
        var renewAt = status.HasIssuer && status.Active.IsIntermediate ? DateTimeOffset.MaxValue : policy.RenewAt(status.Active);
        var full = status.Retired.Length + 1 >= MaxRoots;
        return status.Now >= renewAt && !full && status.IsClockSteady
            ? new RotationStep(RotationAction.Publish, "", "the root nears the end of its life")
            : new RotationStep(RotationAction.Wait, "", "", NextRemoval(status, full ? DateTimeOffset.MaxValue : renewAt));
    }

    private static DateTimeOffset NextRemoval(RotationStatus status, DateTimeOffset other) =>
        status.Retired.Select(r => r.TrustedUntil ?? DateTimeOffset.MaxValue).Append(other).Min();
}
