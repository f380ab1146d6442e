using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Versions;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Findings on the versions of guarded deployments that the token may read. Both check and explain report these.</summary>
/// <param name="reportOf">Gives a rollout without the evidence that the token may not read.</param>
internal sealed class DeploymentFindings(MeshFacts facts, Func<Rollout, RolloutReport> reportOf)
{
    private const int MaxEvidence = 3;

    /// <summary>The identities that have a <see cref="GuardedProxiesOf">guarded proxy</see>.</summary>
    private List<string> Guarded => field ??=
        [.. facts.View.Catalog.AllInstances.Where(IsGuardedProxy).Select(IdentityOf).Distinct().Where(facts.Sees.Service)];

    public static string HowToEnd(HeldVersion version) =>
        $"Roll the deployment back. For a new trial, run {version.RetryCommand}. "
        + $"To release the version anyway, run {version.PromoteCommand}.";

    public bool HasGuarded(Func<string, bool> includes) => Guarded.Any(includes);

    public IEnumerable<Finding> All(Func<string, bool> includes) =>
        from service in Guarded
        where includes(service)
        from finding in HeldVersionsOf(service).Select(StateOf)
        select finding.About(service);

    /// <summary>The versions whose instances callers reach under this name.</summary>
    public IEnumerable<HeldVersion> Behind(string service) =>
        facts.Aliases.IdentitiesOf(service).Union([service]).SelectMany(HeldVersionsOf);

    /// <summary>The versions behind a name that are on trial, or were rejected after a time. Their instances may be gone.</summary>
    public IEnumerable<HeldVersion> Tried(string service, DateTimeOffset since) =>
        from trial in facts.View.Rollouts.Trials
        let plan = trial.Plan
        where (plan.Service == service || plan.Services.Contains(service)) && facts.Sees.Service(plan.Service)
        where trial.IsRunning || (trial.Verdict is TrialVerdict.Rejected && trial.Stored.EndedAt > since)
        where facts.View.Rollouts.VerdictOn(plan.Service, plan.Version) != VersionVerdict.Released
        orderby trial.Stored.StartedAt descending
        select new HeldVersion(plan.Service, plan.Version, HeldProxies(plan.Service)[plan.Version].ToList(), !trial.IsRunning, trial);

    /// <summary>A trial is no fault, and neither is a short wait for one.</summary>
    public Finding StateOf(HeldVersion version)
    {
        if (version.IsRejected)
        {
            var when = version.Trial?.Stored.EndedAt is { } ended ? $" {Finding.Round(facts.Now - ended)} ago" : "";
            var finding = IsLastResort(version)
                ? Finding.Error(
                    $"The {version.Name} was rejected{when}, but serves as the last resort, because no other instance does.",
                    $"Bring the old instances back, which then take the calls again. {HowToEnd(version)}")
                : Finding.Warning($"The {version.Name} was rejected{when}, and still has {version.InstanceCount}.", HowToEnd(version));
            return finding with { Details = EvidenceOf(version) };
        }

        if (version.Trial is { } trial)
        {
            var age = Finding.Round(facts.Now - trial.Stored.StartedAt);
            return Finding.Ok($"The {version.Name} has been on trial for {age}, with {version.InstanceCount}.");
        }

        return Waiting(version);
    }

    public bool HaveHeldCalls(IReadOnlyCollection<string> services) =>
        facts.RecentTraffic is { } recent && HeldCalls.AreIn(recent.Value, services);

    /// <summary>Why the version was rejected.</summary>
    public List<string> EvidenceOf(HeldVersion version)
    {
        if (version.Trial is not { IsRunning: false } trial)
            return [];
        var report = reportOf(trial.Stored);
        var regressions = report.Evidence.Where(evidence => evidence.Regressed).Take(MaxEvidence).Select(evidence => evidence.Message);

        // These quote routes and versions, which must not pass for commands.
        return [.. regressions.Prepend(report.Reason).Where(line => line.Length > 0).Select(line => line.Replace('`', '\''))];
    }

    private static bool IsGuardedProxy(ServiceInstance instance) =>
        instance.IsGuarded() && instance is { Kind: ServiceKind.ConnectProxy } or { ConnectNative: true };

    /// <summary>The servers do not record since when a version waits, so the cause decides whether that is a fault.</summary>
    private Finding Waiting(HeldVersion version)
    {
        if (!version.Proxies.Exists(one => facts.View.Catalog.StandingOf(one) == Standing.Held))
        {
            return Finding.Warning(
                $"The trial of {version.Name} cannot begin, because none of its instances is healthy.",
                "Start or repair them, or roll the deployment back.");
        }

        var tenant = QualifiedName.NamespaceOf(version.Service);
        var trials = facts.View.Rollouts.Trials.Where(trial => trial.IsRunning).Select(trial => trial.Stored).ToList();
        if (trials.Count >= RolloutTable.MaxTotal || trials.Count(trial => trial.Tenant == tenant) >= RolloutTable.MaxPerNamespace)
        {
            return Finding.Warning(
                $"The trial of {version.Name} cannot begin, because too many other trials are running.",
                $"Wait for one of them to end. To release the version without a trial, run {version.PromoteCommand}.");
        }

        return Finding.Ok($"The {version.Name} is waiting for its trial, with {version.InstanceCount}.");
    }

    private string IdentityOf(ServiceInstance proxy) => PodRecords.IdentityOf(facts.View.Catalog, proxy, MeshFacts.ServiceOf(proxy));

    /// <summary>The sidecars and libraries with an identity that ask for a guard, in the order of the catalog.</summary>
    private IEnumerable<ServiceInstance> GuardedProxiesOf(string identity) => facts.View.Catalog.ConnectInstances(identity)
        .Concat(facts.Aliases.AliasRecordsOf(identity))
        .Where(proxy => IsGuardedProxy(proxy) && IdentityOf(proxy) == identity && facts.Sees.Service(identity))
        .OrderBy(proxy => proxy.Node, StringComparer.Ordinal)
        .ThenBy(proxy => proxy.Id, StringComparer.Ordinal);

    /// <summary>By version. A pod has a record for each port of a Service, and its healthiest one stands for it.</summary>
    private ILookup<string, ServiceInstance> HeldProxies(string identity) => GuardedProxiesOf(identity)
        .Where(facts.View.Catalog.HasHold)
        .OrderByDescending(one => facts.View.Catalog.StandingOf(one) == Standing.Held)
        .DistinctBy(proxy => (proxy.Node, PodRecords.IsOnPod(facts.View.Catalog, proxy) ? "" : proxy.Id))
        .ToLookup(proxy => proxy.Version()!);

    private IEnumerable<HeldVersion> HeldVersionsOf(string identity)
    {
        var rollouts = facts.View.Rollouts;

        // The holds of a released version are about to be removed.
        foreach (var proxies in HeldProxies(identity).Where(held => rollouts.VerdictOn(identity, held.Key) != VersionVerdict.Released))
        {
            var running = rollouts.TrialOf(identity, proxies.Key);
            var isRejected = running is null && rollouts.VerdictOn(identity, proxies.Key) == VersionVerdict.Rejected;
            var rejections = rollouts.Trials.Where(trial => trial.Verdict is TrialVerdict.Rejected && trial.Plan.Is(identity, proxies.Key));
            var trial = isRejected ? rejections.MaxBy(rejection => rejection.Stored.ModifyIndex) : running;
            yield return new HeldVersion(identity, proxies.Key, [.. proxies], isRejected, trial);
        }
    }

    private bool IsLastResort(HeldVersion version)
    {
        var records = GuardedProxiesOf(version.Service).Where(proxy => proxy.Version() == version.Version);
        var registered = new RegisteredVersion(facts.View.Catalog, version.Service, version.Version, [.. records]);
        return registered.IsLastResort(facts.View.Rollouts, HaveHeldCalls);
    }
}
