using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Collections;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>The running rollouts, the last ones that ended, and their verdicts on versions.</summary>
public sealed record RolloutTable
{
    /// <summary>Each limit applies to running rollouts and to ended ones.</summary>
    public const int MaxPerNamespace = 32, MaxTotal = 256;

    public IEnumerable<Rollout> All => Rows.Values;

    /// <summary>The rollouts that judge a version, whether running or ended.</summary>
    public IEnumerable<Trial> Trials => All.Select(Trial.Of).OfType<Trial>();

    public IEnumerable<ServiceVersions> AllVersions => Versions.Values;

    internal PersistentMap<string, ServiceVersions> Versions { get; init; } =
        PersistentMap<string, ServiceVersions>.Empty(StringComparer.Ordinal);

    internal PersistentMap<string, Rollout> Rows { get; init; } = PersistentMap<string, Rollout>.Empty(StringComparer.Ordinal);

    public Rollout? Find(string id) => Rows.GetValueOrDefault(id);

    /// <summary>The running trial of a version; null if it has none.</summary>
    public Trial? TrialOf(string service, string version) =>
        Trials.FirstOrDefault(trial => trial.Plan.Is(service, version) && trial.IsRunning);

    public VersionVerdict VerdictOn(string service, string version) => VersionsOf(service).VerdictOn(version);

    public ServiceVersions VersionsOf(string service) => Versions.GetValueOrDefault(service) ?? ServiceVersions.None(service);

    public bool HasRoomFor(Rollout rollout)
    {
        var running = All.Where(other => other.IsRunning && SharesLimits(other, rollout)).ToList();
        return running.Count < MaxTotal && running.Count(other => other.Tenant == rollout.Tenant) < MaxPerNamespace;
    }

    internal RolloutTable With(Rollout rollout)
    {
        var rows = Rows.Set(rollout.Id, rollout);
        var ended = rows.Values.Where(r => !r.IsRunning && SharesLimits(r, rollout)).OrderBy(r => r.ModifyIndex).ToList();
        if (ended.GroupBy(r => r.Tenant).MaxBy(tenant => tenant.Count()) is { } largest
            && (largest.Count() > MaxPerNamespace || ended.Count > MaxTotal))
        {
            rows = rows.Remove(largest.First().Id);
        }

        return this with { Rows = rows };
    }

    internal RolloutTable With(ServiceVersions versions) => this with { Versions = Versions.Set(versions.Service, versions) };

    /// <summary>Deployments count apart, so that a release of many services leaves the rollouts of config entries alone.</summary>
    private static bool SharesLimits(Rollout one, Rollout other) => one.Deployment is null == other.Deployment is null;
}
