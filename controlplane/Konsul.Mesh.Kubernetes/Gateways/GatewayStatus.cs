using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>Derives the status of Gateways and GatewayClasses.</summary>
internal static class GatewayStatus
{
    /// <summary>The Gateway API's names for what is implemented, in the order that it requires.</summary>
    private static readonly string[] Features =
    [
        "GRPCRoute", "GRPCRouteNamedRouteRule", "Gateway", "GatewayAddressEmpty", "GatewayHTTPListenerIsolation",
        "GatewayInfrastructurePropagation", "GatewayPort8080", "HTTPRoute", "HTTPRoute303RedirectStatusCode",
        "HTTPRoute307RedirectStatusCode", "HTTPRoute308RedirectStatusCode", "HTTPRouteBackendProtocolH2C",
        "HTTPRouteBackendProtocolWebSocket", "HTTPRouteBackendRequestHeaderModification", "HTTPRouteBackendTimeout", "HTTPRouteCORS",
        "HTTPRouteDestinationPortMatching", "HTTPRouteHostRewrite", "HTTPRouteMethodMatching", "HTTPRouteNamedRouteRule",
        "HTTPRouteParentRefPort", "HTTPRoutePathRedirect", "HTTPRoutePathRewrite", "HTTPRoutePortRedirect", "HTTPRouteQueryParamMatching",
        "HTTPRouteRequestMirror", "HTTPRouteRequestPercentageMirror", "HTTPRouteRequestTimeout", "HTTPRouteResponseHeaderModification",
        "HTTPRouteSchemeRedirect", "ReferenceGrant",
    ];

    public static JsonObject OfClass(CustomResource resource, Problem? rejected, DateTimeOffset now) => new()
    {
        ["conditions"] = WithOthers(resource.Status, new Conditions(resource.Generation(), resource.Status, now).Of("Accepted", rejected)),
        ["supportedFeatures"] = new JsonArray([.. Features.Select(name => new JsonObject { ["name"] = name })]),
    };

    /// <param name="failure">Why its objects were not written.</param>
    public static JsonObject Of(
        GatewayState gateway, JsonObject? old, V1Service? service, IEnumerable<V1Pod> pods, Problem? failure, DateTimeOffset now)
    {
        var conditions = new Conditions(gateway.Resource.Generation(), old, now);
        var addresses = AddressesOf(service).Take(16).ToList();
        var invalid = gateway.Listeners.Select(l => l.Rejected ?? l.Conflict).FirstOrDefault(p => p is not null);
        var down = (gateway.Deployment is null ? Invalid(gateway.Rejected) ?? failure : null) ?? gateway.NotStored;
        var unprogrammed = Invalid(gateway.Rejected) ?? failure ?? gateway.NotStored
            ?? (gateway.Listeners.Exists(l => l.IsServed) ? null : new Problem("Invalid", "no listener can serve; see status.listeners"))
            ?? WorkloadProblem(gateway, pods) ?? AddressProblem(gateway, addresses.ConvertAll(a => a.Value));
        var accepted = gateway.Rejected ?? (invalid is null ? null : invalid with { Reason = "ListenersNotValid" });
        return new JsonObject
        {
            ["addresses"] = new JsonArray([.. addresses.Select(a => new JsonObject { ["type"] = a.Type, ["value"] = a.Value })]),
            ["conditions"] = WithOthers(
                old, conditions.Of("Accepted", gateway.Rejected is null, accepted), conditions.Of("Programmed", unprogrammed)),
            ["listeners"] = new JsonArray([.. gateway.Listeners.Select(listener => OfListener(listener, down, conditions))]),
        };
    }

    private static JsonObject OfListener(ListenerState listener, Problem? down, Conditions gateway)
    {
        var old = (gateway.Old?["listeners"] as JsonArray)?.FirstOrDefault(l => $"{l?["name"]}" == listener.Name);
        var (conditions, rejected) = (gateway with { Old = old }, listener.Rejected ?? listener.Conflict);
        return new JsonObject
        {
            ["name"] = listener.Name,
            ["supportedKinds"] =
                new JsonArray([.. listener.Kinds.Select(k => new JsonObject { ["group"] = RouteParser.Group, ["kind"] = k })]),
            ["attachedRoutes"] = listener.Routes.Values.Sum(routes => routes.Count),
            ["conditions"] = WithOthers(
                old,
                conditions.Of("Accepted", rejected),
                conditions.Of("Conflicted", listener.Conflict is not null, listener.Conflict ?? new("NoConflicts", "")),
                conditions.Of("ResolvedRefs", listener.Unresolved),
                conditions.Of("Programmed", listener.IsServed ? down : Invalid(rejected ?? listener.Unresolved ?? down))),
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

    private static Problem? AddressProblem(GatewayState gateway, List<string> addresses) => addresses.Count == 0
        ? new("AddressNotAssigned", $"Service {gateway.Workload} waits for a load balancer; if the cluster has none, set service.type")
        : gateway.Address is { } wanted && !addresses.Contains(wanted)
        ? new("AddressNotUsable", $"spec.addresses: Service {gateway.Workload} has the address {addresses[0]} instead")
        : null;

    private static IEnumerable<(string Type, string Value)> AddressesOf(V1Service? service) => service?.Spec.Type == "LoadBalancer"
        ? (service.Status?.LoadBalancer?.Ingress ?? []).Where(i => (i.Ip ?? i.Hostname) is not null)
            .Select(i => i.Ip is null ? ("Hostname", i.Hostname) : ("IPAddress", i.Ip))
        : service?.ClusterAddresses().Select(ip => ("IPAddress", ip.ToString())) ?? [];
}
