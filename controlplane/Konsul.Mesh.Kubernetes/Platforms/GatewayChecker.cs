using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Gateways;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Platforms;

/// <summary>
/// Reports the faults in the status of Gateways and ListenerSets. The servers cannot see them: a listener that is closed is simply missing
/// from their entries.
/// </summary>
internal sealed class GatewayChecker(GatewayCache gateways)
{
    private const string Fix = "Correct what the message names. `kubectl describe` shows all conditions of the resource.";

    public IEnumerable<PlatformFinding> Run()
    {
        var ours = gateways.Gateways.All.Where(gateways.IsOurs).ToDictionary(gateway => (gateway.Namespace(), gateway.Name()));

        // Anyone can name a Gateway in a ListenerSet. One that is not allowed has no listeners in its status.
        var sets = gateways.ListenerSets.All.Where(set => GatewayCache.ParentOf(set) is { } parent && ours.ContainsKey(parent));
        return ours.Values.SelectMany(gateway => OfGateway(gateway).Concat(OfListeners("Gateway", gateway)))
            .Concat(sets.SelectMany(set => OfListeners("ListenerSet", set)))
            .OrderBy(finding => finding.Subject, StringComparer.Ordinal);
    }

    private IEnumerable<PlatformFinding> OfGateway(CustomResource gateway)
    {
        if (Conditions.Failure(gateway.Status, "Accepted") is { Reason: not ("ListenersNotValid" or "Pending") } rejected)
            yield return Finding("Gateway", gateway, PlatformSeverity.Error, "It is not accepted.", rejected.Message);
        if (Conditions.Failure(gateway.Status, "ResolvedRefs") is { Reason: not "ListenersNotResolved" } unresolved)
            yield return Finding("Gateway", gateway, PlatformSeverity.Warning, "Its client certificate is invalid.", unresolved.Message);
        if (gateways.TlsPolicies.IsForbidden)
        {
            yield return Finding(
                "Gateway", gateway, PlatformSeverity.Warning, "It ignores BackendTLSPolicies, so it may call their Services in plaintext.",
                "the controller's ClusterRole does not let it list and watch backendtlspolicies");
        }
    }

    private static IEnumerable<PlatformFinding> OfListeners(string kind, CustomResource owner)
    {
        foreach (var listener in (owner.Status?["listeners"] as JsonArray ?? []).OfType<JsonObject>())
        {
            if ((Conditions.Failure(listener, "Accepted") ?? Conditions.Failure(listener, "ResolvedRefs")) is not { } cause)
                continue;

            var name = DisplayText.Of($"{listener["name"]}");
            yield return Conditions.Failure(listener, "Programmed") is null
                ? Finding(kind, owner, PlatformSeverity.Warning, $"Listener {name} has an invalid reference.", cause.Message)
                : Finding(kind, owner, PlatformSeverity.Error, $"Listener {name} is closed.", cause.Message);
        }
    }

    private static PlatformFinding Finding(string kind, CustomResource owner, PlatformSeverity severity, string message, string cause)
    {
        var subject = DisplayText.Of($"{kind} {owner.Namespace()}/{owner.Name()}", most: 340);
        return new(PlatformCheck.Gateways, severity, subject, message, Fix, cause, owner.Namespace());
    }
}
