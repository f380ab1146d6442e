using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>
/// Who may write what into the catalog, by Consul's rules: node data needs <c>node:write</c> unless it is only said again; an instance <c>service:write</c>
/// on its name, on the name it had before, and on the service that it stands for; a check what its node or service needs. Asked of the command itself,
/// so that every face of the API asks the same.
/// </summary>
internal static class CatalogPermissions
{
    public static void Require(RequestAccess access, CatalogView catalog, Register command)
    {
        var node = command.Node.Name;
        var known = catalog.Node(node);
        if (known is null || (!command.SkipNodeUpdate && !SaysTheSame(known, command.Node)))
            access.Require(AclResource.Node, AclAccess.Write, node);
        RequireEntries(access, catalog, command);
    }

    /// <summary>The command's services and checks, without its node.</summary>
    public static void RequireEntries(RequestAccess access, CatalogView catalog, Register command)
    {
        var node = command.Node.Name;

        // These records decide which identity callers expect and which ports a pod exposes.
        if (KubernetesCatalog.IsPod(catalog.Node(node)) || command.Services.Any(HasPodMeta))
            access.Require(AclResource.Node, AclAccess.Write, node);
        foreach (var service in command.Services)
        {
            RequireWrite(access, service);
            if (catalog.Instance(node, service.Id) is { } replaced)
                RequireWrite(access, replaced);
        }

        foreach (var check in command.Checks)
        {
            if (catalog.Check(node, check.CheckId) is { } replaced)
                RequireWrite(access, replaced);

            // A service that comes with the check was asked for above; one that is nowhere has no checks, which the state says.
            if (check.ServiceId.Length == 0)
                access.Require(AclResource.Node, AclAccess.Write, node);
            else if (!command.Services.Any(s => s.Id == check.ServiceId) && catalog.Instance(node, check.ServiceId) is { } instance)
                access.Require(AclResource.Service, AclAccess.Write, instance.QualifiedName);
        }
    }

    /// <summary>Who may write the node may clear it of anything.</summary>
    public static void Require(RequestAccess access, CatalogView catalog, Deregister command)
    {
        if (access.Allows(AclResource.Node, AclAccess.Write, command.Node))
            return;
        var instances = command.ServiceIds.Select(id => catalog.Instance(command.Node, id)).ToList();
        var checks = command.CheckIds.Select(id => catalog.Check(command.Node, id)).ToList();
        if (instances.Count + checks.Count == 0 || instances.Contains(null) || checks.Contains(null)
            || KubernetesCatalog.IsPod(catalog.Node(command.Node)))
            access.Require(AclResource.Node, AclAccess.Write, command.Node);
        foreach (var instance in instances)
            access.Require(AclResource.Service, AclAccess.Write, instance!.QualifiedName);
        foreach (var check in checks)
            RequireWrite(access, check!);
    }

    public static void RequireWrite(RequestAccess access, HealthCheck check)
    {
        if (check.ServiceName.Length > 0)
            access.Require(AclResource.Service, AclAccess.Write, check.QualifiedServiceName);
        else
            access.Require(AclResource.Node, AclAccess.Write, check.Node);
    }

    /// <summary>A proxy is found where its destination is looked for.</summary>
    private static void RequireWrite(RequestAccess access, ServiceInstance service)
    {
        access.Require(AclResource.Service, AclAccess.Write, service.QualifiedName);
        if (service is { Kind: ServiceKind.ConnectProxy, Proxy: { } proxy })
            access.Require(AclResource.Service, AclAccess.Write, proxy.DestinationServiceName);
    }

    private static bool HasPodMeta(ServiceInstance service) =>
        service.Meta.ContainsKey(KubernetesCatalog.IdentityKey) || service.Meta.ContainsKey(KubernetesCatalog.MutualTlsModeKey);

    private static bool SaysTheSame(Node known, Node said) =>
        said.Id == known.Id && said.Address == known.Address
        && known.TaggedAddresses.SequenceEqual(said.TaggedAddresses) && known.Meta.SequenceEqual(said.Meta);
}
