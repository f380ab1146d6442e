using System.Globalization;
using k8s.Models;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>A Service's session affinity, traffic policy, hints and externalIPs, as metadata of one endpoint's record.</summary>
internal static class EndpointPolicy
{
    private const int DefaultAffinitySeconds = 10_800;

    /// <param name="service">kube-proxy applies none of these to a headless one.</param>
    /// <param name="pod">One that it leads to.</param>
    /// <param name="endpoint">Null while no slice lists the pod.</param>
    public static IEnumerable<(string Key, string Value)> Of(
        V1Service service, V1ServicePort port, V1Pod pod, SliceEndpoint? endpoint, string cluster)
    {
        if (!service.ClusterAddresses().Any())
            yield break;
        if (service.Spec.SessionAffinity == "ClientIP")
        {
            var seconds = service.Spec.SessionAffinityConfig?.ClientIP?.TimeoutSeconds ?? DefaultAffinitySeconds;
            yield return (KubernetesCatalog.AffinityKey, seconds.ToString(CultureInfo.InvariantCulture));
        }

        if (service.IsNodeLocal())
        {
            yield return (KubernetesCatalog.OnlyForNodeKey, ClusterNames.Qualify(endpoint?.Node ?? pod.Spec.NodeName ?? "", cluster));
            yield break;
        }

        yield return (KubernetesCatalog.ExternalAddressesKey, string.Join(',', ServiceAddresses.External(service, port)));
        if (endpoint is { Ready: true })
        {
            var nodes = endpoint.ForNodes.Split(',').Select(node => ClusterNames.Qualify(node, cluster));
            yield return (KubernetesCatalog.ForNodesKey, string.Join(',', nodes));
            yield return (KubernetesCatalog.ForZonesKey, endpoint.ForZones);
        }
    }
}
