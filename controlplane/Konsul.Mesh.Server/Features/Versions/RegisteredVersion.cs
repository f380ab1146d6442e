using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Versions;

/// <summary>The instances of a guarded version, as of one state of the catalog.</summary>
/// <param name="Service">Their identity.</param>
/// <param name="Records">Their mTLS endpoints. A pod has one for each port of a Service that leads to it.</param>
internal sealed record RegisteredVersion(CatalogView Catalog, string Service, string Name, IReadOnlyList<ServiceInstance> Records)
{
    /// <summary>The names under which callers reach it.</summary>
    public ImmutableArray<string> Services => [.. Records.Where(IsSelected).Select(ServiceOf).Distinct().Order(StringComparer.Ordinal)];

    public int Instances => Count(Records);

    /// <summary>Orders versions by when their oldest instance appeared.</summary>
    public ulong Since => Records.Min(record => record.CreateIndex);

    public TimeSpan Duration => Newest.TrialDuration();

    public bool HoldsUnjudged => Newest.HoldsUnjudged();

    /// <summary>Whether an instance is ready for a trial.</summary>
    public bool IsHeld => Records.Any(record => Has(record, Standing.Held));

    /// <summary>Whether an instance has come up without a hold. One without any check has only lost its own.</summary>
    public bool IsServing => Records.Any(record => Has(record, Standing.Serving) && Catalog.ChecksOnly(record.Node, record.Id).Any());

    /// <summary>The instances that serve instead of it, or would if they were healthy.</summary>
    public IEnumerable<ServiceInstance> Others => Services.SelectMany(Catalog.ConnectEndpoints)
        .Where(other => other.Version() != Name && !Catalog.HasHold(other) && IsSelected(other));

    /// <summary>The part of the calls that proxies give to its instances in a trial, unless that is widened.</summary>
    public double TrialShare
    {
        get
        {
            var held = Count(Records.Where(record => Has(record, Standing.Held)));
            var serving = Count(Others.Where(other => Has(other, Standing.Serving)));
            return Math.Min(GuardedVersions.MaxTrialPercent / 100d, (double)held / Math.Max(1, held + serving));
        }
    }

    private ServiceInstance Newest => Records.MaxBy(record => record.CreateIndex)!;

    public static string IdentityOf(CatalogView catalog, ServiceInstance record) =>
        PodRecords.IdentityOf(catalog, record, ServiceOf(record));

    /// <summary>The same for all records of one pod.</summary>
    public static (string Node, string Id) InstanceOf(CatalogView catalog, ServiceInstance record) =>
        (record.Node, PodRecords.IsOnPod(catalog, record) ? "" : record.Id);

    public VersionVerdict VerdictIn(RolloutTable rollouts) => rollouts.VerdictOn(Service, Name);

    /// <summary>Whether its held instances take the calls, because no other instance does.</summary>
    /// <param name="haveHeldCalls">Whether the held instances of some services have calls. It is asked only beside silent ones.</param>
    public bool IsLastResort(RolloutTable rollouts, Func<IReadOnlyCollection<string>, bool> haveHeldCalls)
    {
        var services = Services;
        var isAnotherOnTrial = rollouts.Trials.Any(
            trial => trial.IsRunning && !trial.Plan.Is(Service, Name) && trial.Plan.Services.Intersect(services).Any());
        if (!IsHeld || isAnotherOnTrial)
            return false;

        var others = Catalog.BestStateOf(Others);
        var areSilentOnesDown = others == OtherInstances.Silent && rollouts.TrialOf(Service, Name) is null && haveHeldCalls(services);
        return LastVersion.RoleOf(VerdictIn(rollouts), hasHold: true, areSilentOnesDown ? OtherInstances.Away : others).IsLastResort();
    }

    /// <summary>The other versions of its identity that serve count as released from its trial on, unless they were rejected.</summary>
    public DeploymentPlan PlanIn(RolloutTable rollouts)
    {
        var serving = Others.Where(other => Has(other, Standing.Serving) && IdentityOf(Catalog, other) == Service)
            .Select(other => other.Version()).OfType<string>().Distinct()
            .Where(version => rollouts.VerdictOn(Service, version) != VersionVerdict.Rejected);
        return new(Service, Name, Services, [.. serving.Order(StringComparer.Ordinal)]);
    }

    public bool SharesCallsWith(RegisteredVersion other) => Services.Intersect(other.Services).Any();

    private static string ServiceOf(ServiceInstance record) =>
        record.Kind == ServiceKind.ConnectProxy ? record.Proxy!.DestinationServiceName : record.QualifiedName;

    private bool Has(ServiceInstance record, Standing standing) => Catalog.StandingOf(record) == standing;

    private bool IsSelected(ServiceInstance record) => !Has(record, Standing.Unselected);

    private int Count(IEnumerable<ServiceInstance> records) => records.DistinctBy(record => InstanceOf(Catalog, record)).Count();
}
