using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Settings.Tests.Egress;

/// <summary>
/// A Kubernetes Service whose pods have no sidecar any more. The host "other" is its cluster IP, and so stands for kube-proxy. The host
/// "site" is its pod.
/// </summary>
public sealed class LeavingServiceTests : IAsyncDisposable
{
    private const string ClusterIp = OutsideHosts.Other;
    private const string AnyEntry = "service-defaults unrelated Protocol: http";

    private readonly EgressMesh _mesh = new();

    public ValueTask DisposeAsync() => _mesh.DisposeAsync();

    [Fact]
    public async Task Connection_WhileAMeshedPodIsLeaving_GoesToAnUnmeshedPodAndThenToKubeProxy()
    {
        await StartAsync();
        await LeaveAsync();
        Assert.Equal("site ping", await _mesh.Dial(ClusterIp).SendAsync("ping"));
        Assert.Equal("site api", await _mesh.Dial(ClusterIp).GetAsync("api"));
        Assert.DoesNotContain("other", _mesh.Hosts.Accepted);

        await RemoveMeshedPodAsync();

        Assert.Equal("other ping", await _mesh.Dial(ClusterIp).SendAsync("ping"));
    }

    [Fact]
    public async Task Connection_ToAnUnmeshedPodThatRefusesIt_GoesToKubeProxy()
    {
        await StartAsync();

        await LeaveAsync(podAddress: "127.0.0.4");

        Assert.Equal("other ping", await _mesh.Dial(ClusterIp).SendAsync("ping"));
    }

    [Fact]
    public async Task Request_OnAnOpenConnection_GoesWhereANewConnectionWould()
    {
        await StartAsync();
        var open = await OpenAsync();

        await LeaveAsync();
        Assert.Equal("site api", await open.GetAsync("api"));

        await RemoveMeshedPodAsync();
        Assert.Equal("other api", await open.GetAsync("api"));
    }

    [Theory]
    [InlineData(ServiceProtocol.Http)]
    [InlineData(ServiceProtocol.Tcp)]
    public async Task Call_RoutedJustBeforeTheServiceLeaves_GoesToAnUnmeshedPod(ServiceProtocol protocol)
    {
        await StartAsync();

        // Such a call has seen the cluster with its addresses, and then sees it without endpoints.
        _mesh.Edit = snapshot => snapshot.Clusters.Values.FirstOrDefault(cluster => cluster.UnmeshedPods is not null) is { } left
            ? snapshot with
            {
                Clusters = snapshot.Clusters.SetItem(
                    left.Name, left with { ManualPorts = left.UnmeshedPods!.Addresses, Protocol = protocol }),
            }
            : snapshot;
        await LeaveAsync();

        Assert.Equal("site api", await _mesh.Dial(ClusterIp).GetAsync("api"));
    }

    [Fact]
    public async Task Calls_WhereOnlyMeshDestinationsAreAllowed_NeverUsePlaintext()
    {
        await StartAsync("mesh mesh TransparentProxy.MeshDestinationsOnly: true");
        var open = await OpenAsync();

        await LeaveAsync();

        Assert.Equal("503", await open.GetAsync("api"));
        Assert.Equal(AppConnection.Closed, await _mesh.Dial(ClusterIp).SendAsync("ping"));
        Assert.Empty(_mesh.Hosts.Accepted);
    }

    [Fact]
    public async Task Request_ToAnAddressThatADestinationCovers_DoesNotBypassIt()
    {
        await StartAsync(
            $"service-defaults pay Destination: {{Addresses: [{ClusterIp}], Port: $port}};"
            + "terminating-gateway egress Services: [{Name: *}]");
        var open = await OpenAsync();

        await LeaveAsync();

        Assert.Equal("503", await open.GetAsync("api"));
        Assert.Empty(_mesh.Hosts.Accepted);
    }

    private static Node PodNode(string name, string address) => new()
    {
        Name = name,
        Address = address,
        Meta = ImmutableSortedDictionary<string, string>.Empty.Add(KubernetesCatalog.NamespaceKey, "default"),
    };

    /// <summary>The Service is in the mesh, but its only pod is not ready.</summary>
    private async Task StartAsync(string entries = AnyEntry)
    {
        await _mesh.ApplyAsync(entries);
        var sidecar = new ServiceInstance
        {
            Node = "meshed",
            Id = "api-sidecar-proxy",
            Name = "api-sidecar-proxy",
            Kind = ServiceKind.ConnectProxy,
            Port = 21000,
            Proxy = new() { DestinationServiceName = "api", LocalServicePort = 8080, Protocol = ServiceProtocol.Http },
        };
        var check = new HealthCheck { Node = "meshed", CheckId = "c", Name = "c", ServiceId = sidecar.Id, Status = CheckStatus.Critical };
        _mesh.Apply(new Register { Node = PodNode("meshed", "127.0.0.5"), Services = [sidecar], Checks = [check] });
        _mesh.Apply(new AssignManualAddresses { Service = "api", Addresses = [$"{ClusterIp}:{_mesh.Hosts.Port}"] });
        await _mesh.ApplyAsync(AnyEntry);
    }

    /// <summary>A connection that the sidecar serves as HTTP.</summary>
    private async Task<AppConnection> OpenAsync()
    {
        var open = _mesh.Dial(ClusterIp);
        Assert.Equal("503", await open.GetAsync("api"));
        Assert.StartsWith("no healthy upstream", await open.ReadAsync(), StringComparison.Ordinal);
        return open;
    }

    private Task LeaveAsync(string podAddress = OutsideHosts.Site)
    {
        var app = new ServiceInstance { Node = "plain", Id = "api", Name = "api", Port = _mesh.Hosts.Port };
        _mesh.Apply(new Register { Node = PodNode("plain", podAddress), Services = [app] });
        return _mesh.ApplyAsync(AnyEntry);
    }

    private Task RemoveMeshedPodAsync()
    {
        _mesh.Apply(new Deregister { Node = "meshed" });
        return _mesh.ApplyAsync(AnyEntry);
    }
}
