using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Catalog;

/// <summary>How an instance of a guarded deployment appears in the catalog (docs/guides/deployments.md).</summary>
/// <remarks>
/// An instance is <i>held</i> while it has a check with the cause <see cref="CheckCause.Held"/>. Whatever does not know of guards
/// therefore keeps away from it. The controller writes that check for a pod, and the servers for an instance that registers itself.
/// </remarks>
public static class GuardedVersions
{
    /// <summary>Instance metadata: the name of the version. For a pod it is that of its ReplicaSet.</summary>
    public const string VersionKey = "konsul-version";

    /// <summary>Instance metadata that asks for a trial: its duration, such as "2m".</summary>
    public const string GuardKey = "konsul-guard";

    /// <summary>It implies the cause of a hold, so its text must not change.</summary>
    public const string HeldOutput = "The instance is held until its version has passed its trial";

    /// <summary>Followed by the instance's ID, the ID of the check by which the servers hold it.</summary>
    public const string CheckPrefix = "konsul-guard:";

    /// <summary>In the response to a guarded self-registration. A 0.5.0 proxy warns if it is missing.</summary>
    public const string SupportHeader = "X-Konsul-Guards";

    /// <summary>The most that held instances get of a service's calls, in percent.</summary>
    public const int MaxTrialPercent = 20;

    public const int MaxVersionLength = 253;

    private const string HeldSubsetName = "konsul-held";

    public static readonly TimeSpan DefaultDuration = TimeSpan.FromMinutes(1);
    public static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(30);

    /// <summary>Null if the instance names no valid one.</summary>
    public static string? Version(this ServiceInstance instance) =>
        instance.Meta.GetValueOrDefault(VersionKey) is { } version && CheckVersion(version) is null ? version : null;

    public static bool IsGuarded(this ServiceInstance instance) => instance.Meta.ContainsKey(GuardKey) && instance.Version() is not null;

    public static TimeSpan TrialDuration(this ServiceInstance instance) =>
        GoDuration.TryParse(instance.Meta.GetValueOrDefault(GuardKey, ""), out var duration) && duration > TimeSpan.Zero
            ? TimeSpan.FromTicks(Math.Min(duration.Ticks, MaxDuration.Ticks))
            : DefaultDuration;

    public static bool IsHold(this HealthCheck check) => check.Cause() == CheckCause.Held;

    /// <returns>Why it is no valid name of a version; null if it is one.</returns>
    public static string? CheckVersion(string version) =>
        version.Length is 0 or > MaxVersionLength || version.AsSpan().ContainsAnyExceptInRange('!', '~')
            ? $"must have 1 to {MaxVersionLength} visible ASCII characters"
            : null;

    /// <summary>The subset under which callers report their calls to the held instances of a subset, or of the whole service.</summary>
    public static string HeldSubset(string subset) => subset.Length == 0 ? HeldSubsetName : $"{HeldSubsetName}-{subset}";

    /// <summary>The reverse of <see cref="HeldSubset"/>; null for a subset that is not held.</summary>
    public static string? SubsetBehind(string reported) => reported switch
    {
        HeldSubsetName => "",
        _ when reported.StartsWith(HeldSubsetName + "-", StringComparison.Ordinal) => reported[(HeldSubsetName.Length + 1)..],
        _ => null,
    };
}
