using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Versions;

/// <summary>Finds the guarded versions in the catalog, at the cost of what has changed in it. Thread-safe.</summary>
internal sealed class RegisteredVersions
{
    private readonly NodeProjection<ServiceInstance> _records = new((catalog, node) =>
        catalog.InstancesOn(node.Name).Where(record => record.IsGuarded() && AcceptsCalls(catalog, record)));

    public List<RegisteredVersion> Of(CatalogView catalog) =>
    [
        .. _records.Of(catalog).GroupBy(
            record => (Service: RegisteredVersion.IdentityOf(catalog, record), Name: record.Version()!),
            (version, records) => new RegisteredVersion(catalog, version.Service, version.Name, [.. records])),
    ];

    private static bool AcceptsCalls(CatalogView catalog, ServiceInstance record) =>
        record is { Kind: ServiceKind.ConnectProxy, Proxy.DestinationServiceName.Length: > 0 } or { ConnectNative: true }
        && PodRecords.Serves(catalog, record);
}
