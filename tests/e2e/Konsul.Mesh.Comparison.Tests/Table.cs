using static Konsul.Mesh.Comparison.Tests.ChangeSteps;
using static Konsul.Mesh.Comparison.Tests.MeshOnlySteps;
using static Konsul.Mesh.Comparison.Tests.PodSteps;
using static Konsul.Mesh.Comparison.Tests.Responses;
using static Konsul.Mesh.Comparison.Tests.ServiceSteps;
using static Konsul.Mesh.Comparison.Tests.Workloads;

namespace Konsul.Mesh.Comparison.Tests;

/// <summary>
/// Rows run concurrently on the pods of <see cref="Workloads"/>, each with Services of its own. Blue and green share a service account,
/// and canary has another. Plain never has a sidecar. No Service selects lone or manual.
/// </summary>
internal static class Table
{
    private const string Blue = "blue:8080";
    private const string Green = "green:8080";
    private const string Both = "blue:8080 green:8080";
    private const string Admin = "blue:8081";
    private const string BothPorts = "blue:8080 blue:8081";
    private const string TwoPorts = "http:80:8080 admin:81:8081";

    // eng/k8s/cluster.sh names and labels the node.
    private const string ThisNode = "nodeName: node, zone: zone-a";
    private const string ThisZone = "nodeName: neighbor, zone: zone-a";
    private const string OtherZone = "nodeName: remote, zone: zone-b";
    private const string ForThisZone = ", hints: {forZones: [{name: zone-a}]}";
    private const string ForOtherZone = ", hints: {forZones: [{name: zone-b}]}";
    private const string ForThisNode = ", hints: {forZones: [{name: zone-a}], forNodes: [{name: node}]}";
    private const string ForNeighbor = ", hints: {forZones: [{name: zone-a}], forNodes: [{name: neighbor}]}";
    private const string ForRemote = ", hints: {forZones: [{name: zone-b}], forNodes: [{name: remote}]}";
    private const string NotReady = ", conditions: {ready: false, serving: false}";

    private const string Local = "internalTrafficPolicy: Local";
    private const string Close = "trafficDistribution: PreferClose";
    private const string SameNode = "trafficDistribution: PreferSameNode";
    private const string Auto = "service.kubernetes.io/topology-mode: Auto";

    public static IReadOnlyList<Row> Rows { get; } =
    [
        new("pod/debug-copy", s => DebugCopyAsync(s, Blue)),
        new("pod/chart-test", s => ChartTestAsync(s, Blue)),
        new("pod/job", s => JobAsync(s, Blue)),
        new("pod/init-container", s => InitContainerAsync(s, Blue)),
        new("pod/terminating", s => TerminatingAsync(s, "leaving:8080")),
        new("pod/publish-not-ready", s => NotReadyAsync(s, "unready:8080")),
        new("pod/port-forward", s => PortForwardAsync(s, 8080, Blue)),
        new("pod/port-forward-loopback", s => PortForwardAsync(s, LoopbackPort, "blue:8085")),

        new("headless/with-ports", s => StatefulSetAsync(s, "db", "http:8080:8080", "db-0:8080", "db-1:8080")),
        new("headless/without-ports", s => StatefulSetAsync(s, "peers", "", "peers-0:8080", "peers-1:8080")),

        new("ports/swap", s => SwapPortsAsync(s, Blue, "blue:8081")),
        new("ports/insert-and-remove", s => InsertPortAsync(s, Blue, "blue:8081")),
        new("ports/change-target", s => AlternateAsync(s, ("blue", 8080), ("blue", 8081), "blue:8080 blue:8081")),
        new("ports/named-target", s => SelectAsync(s, "app: store", "http:80:named", "", "blue:8080 green:8081")),
        new("ports/udp", s => UdpAsync(s, "echo")),
        new("ports/swap-numbers", s => EditPortsAsync(s, TwoPorts, "http:81:8080 admin:80:8081", BothPorts, BothPorts)),

        new("selector/same-account", s => AlternateAsync(s, ("blue", 8080), ("green", 8080), Both)),
        new("selector/other-account", s => AlternateAsync(s, ("blue", 8080), ("canary", 8080), "blue:8080 canary:8080")),
        new("selector/to-unmeshed", s => LeaveMeshAsync(s, "http", "blue:8080 plain:8080")),
        new("selector/to-unmeshed-tcp", s => LeaveMeshAsync(s, "tcp", "blue:8080 plain:8080")),
        new("selector/from-unmeshed", s => JoinMeshAsync(s, "joining:8080 plain:8080")),
        new("selectorless/with-target-ref", s => SelectorlessAsync(s, 8080, targetRef: true, "manual:8080")),
        new("selectorless/address-only", s => SelectorlessAsync(s, 8081, targetRef: false, "manual:8081")),

        new("address/listed-port", s => PodAddressAsync(s, "blue", 8080, Blue)),
        new("address/unlisted-port", s => PodAddressAsync(s, "blue", UnlistedPort, "blue:8083")),
        new("address/undeclared-port", s => PodAddressAsync(s, "blue", UndeclaredPort, "blue:8084")),
        new("address/no-service", s => PodAddressAsync(s, "lone", 8080, "lone:8080")),
        new("address/port-scan", PortScanAsync),

        new("excluded-port/service", s => ExcludedPortAsync(s, byAddress: false, "exporter:8081")),
        new("excluded-port/address", s => ExcludedPortAsync(s, byAddress: true, "exporter:8081")),

        new("affinity/none", s => SelectAsync(s, "app: store", "http:80:8080", "", Both)),
        new("affinity/http", s => AffinityAsync(s, "http", Blue, Green)),
        new("affinity/tcp", s => AffinityAsync(s, "tcp", Blue, Green)),
        new("affinity/http-scale-up", s => ScaleUpAsync(s, "http")),
        new("affinity/tcp-scale-up", s => ScaleUpAsync(s, "tcp")),

        new("local/selector", s => SelectAsync(s, "app: store", "http:80:8080", Local, Both)),
        new("local/with-endpoint", s => TopologyAsync(s, Local, ThisNode, ThisZone, Blue)),
        new("local/without-endpoint", s => TopologyAsync(s, Local, ThisZone, OtherZone, Unreachable)),

        new("topology/selector", s => SelectAsync(s, "app: store", "http:80:8080", Close, Both)),
        new("topology/no-hints", s => TopologyAsync(s, "", ThisNode, OtherZone, Both)),
        new("topology/prefer-close", s => TopologyAsync(s, Close, ThisZone + ForThisZone, OtherZone + ForOtherZone, Blue)),
        new("topology/zone-not-ready", s => TopologyAsync(s, Close, ThisZone + ForThisZone + NotReady, OtherZone + ForOtherZone, Green)),
        new("topology/zone-empty", s => TopologyAsync(s, Close, OtherZone + ForOtherZone, OtherZone + ForOtherZone, Both)),
        new("topology/prefer-same-node", s => TopologyAsync(s, SameNode, ThisNode + ForThisNode, ThisZone + ForNeighbor, Blue)),
        new("topology/node-empty", s => TopologyAsync(s, SameNode, ThisZone + ForNeighbor, OtherZone + ForRemote, Blue)),
        new("topology/hints-across-zones", s => TopologyAsync(s, "", ThisNode + ForOtherZone, OtherZone + ForThisZone, Green, Auto)),
        new("topology/partial-hints", s => TopologyAsync(s, "", ThisNode + ForThisZone, OtherZone, Both, Auto)),

        new("service/external-name", s => ExternalNameAsync(s, Blue)),
        new("service/node-port", s => NodePortAsync(s, Blue)),
        new("service/external-ip", s => ExternalIPAsync(s, Blue)),

        new("ipv6/dual-stack-service", s => DualStackAsync(s, Blue)),
        new("ipv6/single-stack-service", s => SelectAsync(s, "track: blue", "http:80:8080", "ipFamilies: [IPv6]", Blue)),
        new("ipv6/address", s => PodAddressAsync(s, "blue", 8080, Blue)),
        new("ipv6/unlisted-port", s => PodAddressAsync(s, "blue", UnlistedPort, "blue:8083")),

        new("mesh-only/plaintext", PlaintextIsRefusedAsync),
        new("mesh-only/plaintext-ipv6", PlaintextIsRefusedAsync),
        new("mesh-only/no-intention", StrangerIsDeniedAsync),
        new("mesh-only/loopback-port", LoopbackStaysPrivateAsync),
        new("mesh-only/admin-ports", s => ClosedAsync(s, s, "web", 19000, 19001)),

        // kube-proxy matches a port to its EndpointSlice by name, and misses or confuses it until the slice has followed a rename.
        new("mesh-only/rename", s => EditPortsAsync(s, TwoPorts, "http:80:8080 ops:81:8081", Blue, Admin)),
        new("mesh-only/rename-tcp", s => EditPortsAsync(s, "http:80:8080 tcp-a:81:8081", "http:80:8080 tcp-b:81:8081", Blue, Admin)),
        new("mesh-only/rename-default", s => EditPortsAsync(s, TwoPorts, "web:80:8080 admin:81:8081", Blue, Admin)),
        new("mesh-only/swap-names", s => EditPortsAsync(s, TwoPorts, "admin:80:8080 http:81:8081", Blue, Admin)),
    ];
}
