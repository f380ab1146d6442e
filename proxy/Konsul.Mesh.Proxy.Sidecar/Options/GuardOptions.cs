using System.Collections.Immutable;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>The options by which an instance names its version and asks to be held until that has passed a trial.</summary>
internal static class GuardOptions
{
    private const string Unjudged = "guard-unjudged";

    public static OptionSpec[] Specs =>
    [
        OptionSpec.Text("service-version", "Version of the app, such as a build number") with
        {
            Placeholder = "VERSION",
            Check = GuardedVersions.CheckVersion,
        },
        OptionSpec.Duration("guard", "Try a new --service-version on a share of the calls for this long, up to 30m; 0 for no guard", null),
        OptionSpec.Choice(
            Unjudged, "What becomes of a guarded version that had too few calls to be judged", GuardedVersions.ReleaseUnjudged,
            GuardedVersions.ReleaseUnjudged, GuardedVersions.HoldUnjudged),
    ];

    /// <returns>The metadata of the instance.</returns>
    /// <exception cref="StartupException">Usage (64).</exception>
    public static ImmutableDictionary<string, string> Read(OptionValues values)
    {
        var meta = ImmutableDictionary<string, string>.Empty;
        var duration = values.IsSet("guard") ? values.Duration("guard") : TimeSpan.Zero;
        var holdsUnjudged = values.Text(Unjudged) == GuardedVersions.HoldUnjudged;
        if (holdsUnjudged && !values.IsSet("guard"))
        {
            throw values.Invalid(Unjudged, $"requires {values.Spelling["guard"]}");
        }

        if (values.TextOrNull("service-version") is not { Length: > 0 } version)
        {
            return duration == TimeSpan.Zero ? meta : throw values.Invalid("guard", $"requires {values.Spelling["service-version"]}");
        }

        if (duration > GuardedVersions.MaxDuration)
        {
            throw values.Invalid("guard", $"must be at most {DurationText.Format(GuardedVersions.MaxDuration)}");
        }

        meta = meta.Add(GuardedVersions.VersionKey, version);
        if (duration == TimeSpan.Zero)
        {
            return meta;
        }

        meta = meta.Add(GuardedVersions.GuardKey, DurationText.Format(duration));
        return holdsUnjudged ? meta.Add(GuardedVersions.UnjudgedKey, GuardedVersions.HoldUnjudged) : meta;
    }
}
