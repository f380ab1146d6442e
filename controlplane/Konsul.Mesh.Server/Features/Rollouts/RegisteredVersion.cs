using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>The instances of a guarded version, as of one state of the catalog.</summary>
/// <param name="Service">Their identity.</param>
/// <param name="Records">Their mTLS endpoints. A pod has one for each port of a Service that leads to it.</param>
internal sealed record RegisteredVersion(CatalogView Catalog, string Service, string Name, IReadOnlyList<ServiceInstance> Records)
{
    /// <summary>The names under which callers reach it.</summary>
    public ImmutableArray<string> Services =>
        [.. Records.Where(record => Catalog.StandingOf(record) != Standing.Unselected).Select(ServiceOf).Distinct().Order(StringComparer.Ordinal)];

    public int Instances => Records.DistinctBy(record => (record.Node, PodRecords.IsOnPod(Catalog, record) ? null : record.Id)).Count();

    /// <summary>Orders versions by when their oldest instance appeared.</summary>
    public ulong Since => Records.Min(record => record.CreateIndex);

    public TimeSpan Duration => Records.MaxBy(record => record.CreateIndex)!.TrialDuration();

    /// <summary>Whether an instance is ready for a trial.</summary>
    public bool IsHeld => Records.Any(one => Catalog.StandingOf(one) == Standing.Held);

    /// <summary>Whether an instance has come up without a hold. One without any check has only lost its own.</summary>
    public bool IsServing => Records.Any(record => Catalog.StandingOf(record) == Standing.Serving && Catalog.ChecksOnly(record.Node, record.Id).Any());

    /// <summary>The instances that serve instead of it, or would if they were healthy.</summary>
    public IEnumerable<ServiceInstance> Others =>
        Services.SelectMany(service => Catalog.ConnectEndpoints(service))
            .Where(other => other.Version() != Name && !Catalog.HasHold(other)).Where(other => Catalog.StandingOf(other) != Standing.Unselected);

    public bool AreOthersServing => Others.Any(one => Catalog.StandingOf(one) == Standing.Serving);

    public bool AreOthersSilent => Others.Any(one => Catalog.StandingOf(one) == Standing.Silent);

    /// <summary>The other versions of the same identity that serve.</summary>
    public ImmutableArray<string> ServingVersions =>
    [
        .. Others.Where(other => Catalog.StandingOf(other) == Standing.Serving && IdentityOf(Catalog, other) == Service)
            .Select(other => other.Version()).OfType<string>().Distinct().Order(StringComparer.Ordinal),
    ];

    public static string IdentityOf(CatalogView catalog, ServiceInstance record) =>
        PodRecords.IdentityOf(catalog, record, ServiceOf(record));

    public bool SharesCallsWith(RegisteredVersion other) => Services.Intersect(other.Services).Any();

    private static string ServiceOf(ServiceInstance record) =>
        record.Kind == ServiceKind.ConnectProxy ? record.Proxy!.DestinationServiceName : record.QualifiedName;
}
