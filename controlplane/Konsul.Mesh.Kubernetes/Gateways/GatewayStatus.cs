using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>Derives the status of Gateways, ListenerSets and GatewayClasses.</summary>
internal static class GatewayStatus
{
    private const string Insecure = "InsecureFrontendValidationMode";
    private const string Overlapping = "OverlappingTLSConfig";

    public static JsonObject OfClass(CustomResource resource, Problem? rejected, DateTimeOffset now) => new()
    {
        ["conditions"] = WithOthers(resource.Status, new Conditions(resource.Generation(), resource.Status, now).Of("Accepted", rejected)),
        ["supportedFeatures"] = new JsonArray([.. GatewayFeatures.All.Select(name => new JsonObject { ["name"] = name })]),
    };

    /// <param name="failure">Why its objects were not written.</param>
    public static JsonObject Of(
        GatewayState gateway, JsonObject? old, V1Service? service, IEnumerable<V1Pod> pods, Problem? failure, DateTimeOffset now)
    {
        var conditions = new Conditions(gateway.Resource.Generation(), old, now);
        var addresses = AddressesOf(service).Take(16).ToList();
        var own = gateway.Listeners.FindAll(listener => !listener.IsOfSet);
        var invalid = own.Select(l => l.Rejected ?? l.Conflict).FirstOrDefault(p => p is not null);
        var unprogrammed = Invalid(gateway.Rejected) ?? failure ?? gateway.NotStored
            ?? (gateway.Listeners.Exists(l => l.IsServed) ? null : new Problem("Invalid", "no listener can serve; see status.listeners"))
            ?? WorkloadProblem(gateway, pods) ?? AddressProblem(gateway, addresses.ConvertAll(a => a.Value));
        var accepted = gateway.Rejected ?? (invalid is null ? null : invalid with { Reason = "ListenersNotValid" });
        var unresolved = own.Select(l => l.Unresolved).FirstOrDefault(p => p is not null);
        unresolved = gateway.Unresolved ?? (unresolved is null ? null : unresolved with { Reason = "ListenersNotResolved" });
        var all = WithOthers(
            old,
            conditions.Of("Accepted", gateway.Rejected is null, accepted),
            conditions.Of("Programmed", unprogrammed),
            conditions.Of("ResolvedRefs", unresolved));
        all.RemoveAll(condition => $"{condition?["type"]}" == Insecure);
        if (gateway.Listeners.Exists(listener => listener.AllowsUnverifiedClients))
            all.Add(conditions.Of(Insecure, true, new("ConfigurationChanged", "clients without a valid certificate are admitted")));

        var status = new JsonObject
        {
            ["addresses"] = new JsonArray([.. addresses.Select(a => new JsonObject { ["type"] = a.Type, ["value"] = a.Value })]),
            ["conditions"] = all,
            ["listeners"] = new JsonArray([.. own.Select(listener => OfListener(listener, Down(gateway, failure), conditions))]),
        };

        // Older CRDs drop the field, and the status would never be up to date.
        if (gateway.Sets.Count > 0 || old?["attachedListenerSets"] is not null)
            status["attachedListenerSets"] = gateway.Sets.Count(set => set.Unattached is null);
        return status;
    }

    /// <param name="failure">Why the Gateway's objects were not written.</param>
    public static JsonObject OfSet(ListenerSetState set, GatewayState gateway, JsonObject? old, Problem? failure, DateTimeOffset now)
    {
        var (conditions, down) = (new Conditions(set.Resource.Generation(), old, now), Down(gateway, failure));
        var waiting = down is null ? null : new Problem("Pending", "the Gateway is not programmed; see its status");
        return new JsonObject
        {
            ["conditions"] = WithOthers(
                old, conditions.Of("Accepted", set.Unattached), conditions.Of("Programmed", set.Unattached ?? waiting)),
            ["listeners"] = new JsonArray([.. set.Listeners.Select(listener => OfListener(listener, waiting, conditions))]),
        };
    }

    /// <summary>For a ListenerSet whose Gateway has been deleted.</summary>
    public static JsonObject OfOrphan(CustomResource set, DateTimeOffset now)
    {
        var conditions = new Conditions(set.Generation(), set.Status, now);
        var missing = new Problem("ParentNotAccepted", "spec.parentRef: the Gateway does not exist");
        return new JsonObject
        {
            ["conditions"] = WithOthers(set.Status, conditions.Of("Accepted", missing), conditions.Of("Programmed", missing)),
            ["listeners"] = new JsonArray(),
        };
    }

    /// <summary>Why none of its listeners serves.</summary>
    private static Problem? Down(GatewayState gateway, Problem? failure) =>
        (gateway.Deployment is null ? Invalid(gateway.Rejected) ?? failure : null) ?? gateway.NotStored;

    private static JsonObject OfListener(ListenerState listener, Problem? down, Conditions gateway)
    {
        var old = (gateway.Old?["listeners"] as JsonArray)?.FirstOrDefault(l => $"{l?["name"]}" == listener.Name);
        var (conditions, rejected) = (gateway with { Old = old }, listener.Rejected ?? listener.Conflict);
        var closed = (listener.IsOfSet ? listener.Conflict : null) ?? Invalid(rejected ?? listener.Unresolved ?? down);
        var all = WithOthers(
            old,
            conditions.Of("Accepted", rejected),
            conditions.Of("Conflicted", listener.Conflict is not null, listener.Conflict ?? new("NoConflicts", "")),
            conditions.Of("ResolvedRefs", listener.Unresolved),
            conditions.Of("Programmed", listener.IsServed ? down : closed));

        // The Gateway API forbids this condition while it is false.
        all.RemoveAll(condition => $"{condition?["type"]}" == Overlapping);
        if (listener.Overlap is not null)
            all.Add(conditions.Of(Overlapping, true, listener.Overlap));
        return new JsonObject
        {
            ["name"] = listener.Name,
            ["supportedKinds"] =
                new JsonArray([.. listener.Kinds.Select(k => new JsonObject { ["group"] = RouteParser.Group, ["kind"] = k })]),
            ["attachedRoutes"] = listener.Routes.Count,
            ["conditions"] = all,
        };
    }

    /// <summary>Keeps the conditions that other controllers have added.</summary>
    private static JsonArray WithOthers(JsonNode? old, params JsonNode?[] ours) =>
        [.. ours.UnionBy((old?["conditions"] as JsonArray ?? []).Select(c => c?.DeepClone()), c => $"{c?["type"]}")];

    private static Problem? Invalid(Problem? cause) => cause is null ? null : cause with { Reason = "Invalid" };

    private static Problem? WorkloadProblem(GatewayState gateway, IEnumerable<V1Pod> pods)
    {
        var unready = pods.Where(pod => !pod.IsReady() && pod.DeletionTimestamp() is null).OrderBy(pod => pod.Name()).ToList();
        var containers = unready.SelectMany(pod => pod.Status?.ContainerStatuses ?? []).ToList();

        // The pods of the previous template go on serving, which must not hide an option that the new ones refuse.
        if (containers.Select(c => c.State?.Terminated ?? c.LastState?.Terminated)
            .FirstOrDefault(t => t?.ExitCode == ExitCode.Usage) is { } exit)
            return new("Invalid", $"the proxy refuses its options: {exit.Message?.Trim()}");
        if (gateway.Deployment?.Status?.AvailableReplicas > 0)
            return null;

        var cause = gateway.Deployment?.Status?.Conditions?.FirstOrDefault(c => c is { Type: "ReplicaFailure", Status: "True" })?.Message
            ?? unready.SelectMany(pod => pod.Status?.Conditions ?? []).FirstOrDefault(c => c.Reason == "Unschedulable")?.Message
            ?? containers.Select(c => c.State?.Waiting?.Message).FirstOrDefault(message => message is not null);
        var summary = $"Deployment {gateway.Workload} has no ready pod";
        return cause is null ? new("Pending", summary) : new("NoResources", $"{summary}: {cause}");
    }

    private static Problem? AddressProblem(GatewayState gateway, List<string> addresses)
    {
        var service = $"Service {gateway.Workload}";
        if (gateway.Addresses is [_, .., var last] && gateway.Addresses.Except(addresses).Any())
            return new("AddressNotUsable", $"spec.addresses: {service} can ask its load balancer for only one, and asks for {last}");
        if (addresses.Count == 0)
            return new("AddressNotAssigned", $"{service} waits for a load balancer; if the cluster has none, set service.type");
        return gateway.Addresses.Except(addresses).Any()
            ? new("AddressNotUsable", $"spec.addresses: {service} has the address {addresses[0]} instead")
            : null;
    }

    private static IEnumerable<(string Type, string Value)> AddressesOf(V1Service? service) => service?.Spec.Type == "LoadBalancer"
        ? (service.Status?.LoadBalancer?.Ingress ?? []).Where(i => (i.Ip ?? i.Hostname) is not null)
            .Select(i => i.Ip is null ? ("Hostname", i.Hostname) : ("IPAddress", i.Ip))
        : service?.ClusterAddresses().Select(ip => ("IPAddress", ip.ToString())) ?? [];
}
