using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>
/// Consul's rules for config entries. A service's entry uses that service's permissions, and routing to another service requires read
/// access to it. Mesh-wide entries are readable by the callers that they affect, and need <c>mesh:write</c> to change.
/// </summary>
public static class ConfigPermissions
{
    /// <summary>Null if no permission is required.</summary>
    private static AclResource? ToRead(string kind) => kind switch
    {
        ProxyDefaults.KindWord or MeshConfig.KindWord or JwtProvider.KindWord => null,
        ExportedServices.KindWord => AclResource.Mesh,
        ServiceIntentions.KindWord => AclResource.Intention,
        _ => AclResource.Service,
    };

    private static AclResource ToWrite(string kind) => kind switch
    {
        ServiceIntentions.KindWord => AclResource.Intention,
        ServiceDefaults.KindWord or ServiceRouter.KindWord or ServiceSplitter.KindWord or ServiceResolver.KindWord or RateLimit.KindWord => AclResource.Service,
        _ => AclResource.Mesh,
    };

    public static bool Sees(RequestAccess access, ConfigEntry entry) => Sees(access, entry.Kind, entry.Name);

    public static bool Sees(RequestAccess access, string kind, string name) =>
        ToRead(kind) is not { } resource || access.Sees.Note(access.Allows(resource, AclAccess.Read, name));

    /// <summary>A 403 that does not name the entry.</summary>
    public static ApiException ReadRefused(RequestAccess access, string kind) => access.Refused(ToRead(kind)!.Value, AclAccess.Read);

    public static void RequireRead(RequestAccess access, string kind, string name)
    {
        if (ToRead(kind) is { } resource)
            access.Require(resource, AclAccess.Read, name);
    }

    public static bool MayWrite(RequestAccess access, string kind, string name) => access.Allows(ToWrite(kind), AclAccess.Write, name);

    public static void RequireWrite(RequestAccess access, string kind, string name) => access.Require(ToWrite(kind), AclAccess.Write, name);

    public static void RequireWrite(RequestAccess access, ConfigEntry entry)
    {
        RequireWrite(access, entry.Kind, entry.Name);

        // Every workload may write its own service-defaults, but must not open a way out of the mesh with them.
        if (entry is ServiceDefaults { Destination: not null }) access.Require(AclResource.Intention, AclAccess.Write, entry.Name);
        RequireTargets(access, entry);
    }

    /// <summary>To validate an entry without writing it. The errors of a mesh-wide one can name any service.</summary>
    public static void RequireRehearse(RequestAccess access, ConfigEntry entry)
    {
        access.Require(ToRead(entry.Kind) ?? AclResource.Mesh, AclAccess.Read, entry.Name);
        RequireTargets(access, entry);
    }

    private static void RequireTargets(RequestAccess access, ConfigEntry entry)
    {
        foreach (var service in LedTo(entry).Where(s => s.Length > 0 && s != entry.Name).Distinct(StringComparer.Ordinal))
            access.Require(AclResource.Service, AclAccess.Read, service);
    }

    private static IEnumerable<string> LedTo(ConfigEntry entry) => entry switch
    {
        ServiceRouter router => router.Routes.SelectMany(r => r.AllMirrors().Select(m => m.Service).Prepend(r.Destination?.Service ?? "")),
        IngressGateway gateway => gateway.Authorizers().Select(authorizer => authorizer.Service),
        AttachedRoute route => route.Services(),
        ServiceSplitter splitter => splitter.Splits.Select(s => s.Service),
        ServiceResolver resolver =>
            resolver.Failover.Values.SelectMany(f => f.Targets.Select(t => t.Service).Prepend(f.Service)).Prepend(resolver.Redirect?.Service ?? ""),
        _ => ExternalCheckReader.Of(entry).Select(check => check.Service),
    };
}
