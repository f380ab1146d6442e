using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>The version whose held instances a rollout judges.</summary>
/// <param name="Service">The identity of its instances.</param>
/// <param name="Services">The names under which callers reach them.</param>
/// <param name="Serving">The other versions that served when the rollout began. They count as released from then on.</param>
public sealed record DeploymentPlan(string Service, string Version, ImmutableArray<string> Services, ImmutableArray<string> Serving)
{
    /// <summary>Whether a person asked for this trial of a rejected version. The version stays rejected unless it passes.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRetry { get; init; }

    /// <summary>The held instances' share of the calls in percent, once affinity has starved them of the usual one. Otherwise 0.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int WidenedPercent { get; init; }

    /// <summary>The most that the held instances get of the calls.</summary>
    public int Percent => Math.Max(WidenedPercent, GuardedVersions.MaxTrialPercent);

    public bool Is(string service, string version) => Service == service && Version == version;
}
