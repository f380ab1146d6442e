using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Catalog;

/// <summary>
/// Whether a listing includes a record: it is in the requested namespace, and the token may read it. The namespace is tested first, so
/// that other namespaces do not set the header for results filtered by ACLs.
/// </summary>
public static class CatalogListing
{
    public static bool Lists(this ApiContext context, ServiceInstance instance) =>
        context.Includes(instance.Namespace) && context.Sees.Instance(instance);

    /// <summary>A node's own checks affect the instances of every namespace, and are listed in each.</summary>
    public static bool Lists(this ApiContext context, HealthCheck check) =>
        (check.ServiceId.Length == 0 || context.Includes(check.Namespace)) && context.Sees.Check(check);
}
