using System.Collections.Immutable;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Discovery.Tests;

/// <summary>Writes pods into the catalog as konsul-controller does. A pod's node has the pod's name.</summary>
internal static class TestPods
{
    private static readonly ImmutableSortedDictionary<string, string> NoMeta = ImmutableSortedDictionary<string, string>.Empty;

    public static void PodNode(this TestMesh mesh, string node, string ns, string address, params (string Key, string Value)[] meta)
    {
        var all = NoMeta.Add(KubernetesCatalog.NamespaceKey, ns).AddRange(meta.ToDictionary());
        mesh.Apply(new Register { Node = new Node { Name = node, Address = address, Meta = all } });
    }

    /// <summary>One record for each of <paramref name="ports"/>; the first is the sidecar's own.</summary>
    public static void Pod(
        this TestMesh mesh, string node, string ns, string address, (string Service, int Port)[] ports, bool isReady = true,
        bool hasSidecar = true, string? mtlsMode = null, params Upstream[] upstreams)
    {
        var identity = QualifiedName.Of(ns, ports[0].Service);
        var meta = mtlsMode is null ? NoMeta : NoMeta.Add(KubernetesCatalog.MutualTlsModeKey, mtlsMode);
        var apps = ports.Select(p => new ServiceInstance { Node = node, Id = p.Service, Name = p.Service, Port = p.Port });
        var proxies = ports.Where(_ => hasSidecar).Select((p, i) => new ServiceInstance
        {
            Node = node,
            Id = TestMesh.SidecarOf(p.Service),
            Name = TestMesh.SidecarOf(p.Service),
            Kind = ServiceKind.ConnectProxy,
            Port = 21000,
            Meta = i == 0 ? meta : NoMeta.Add(KubernetesCatalog.IdentityKey, identity),
            Proxy = new ProxyRegistration
            {
                DestinationServiceName = p.Service,
                DestinationServiceId = p.Service,
                LocalServiceAddress = address,
                LocalServicePort = p.Port,
                Mode = "transparent",
            },
        });
        ImmutableArray<ServiceInstance> records =
        [
            .. apps.Concat(proxies).Select(r => r.InNamespace(ns))
                .Select(r => r.Proxy is null ? r : r with { Proxy = r.Proxy with { Upstreams = [.. upstreams] } }),
        ];
        var status = isReady ? CheckStatus.Passing : CheckStatus.Critical;
        mesh.Apply(new Register
        {
            Node = new Node { Name = node, Address = address, Meta = NoMeta.Add(KubernetesCatalog.NamespaceKey, ns) },
            Services = records,
            Checks =
            [
                .. records.Select(r => new HealthCheck
                {
                    Node = node, CheckId = $"{r.Id}:ready", Name = "ready", ServiceId = r.Id, Namespace = r.Namespace, Status = status,
                }),
            ],
        });
    }
}
