using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Diagnostics.Explain;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

public sealed class TrafficStepTests
{
    private static readonly ClusterTarget Local = new() { Service = "api", Datacenter = "dc1", ConnectTimeout = TimeSpan.FromSeconds(5) };
    private static readonly ClusterTarget AtPeer = Local with { Peer = "east" };

    [Fact]
    public void NoCallConnects_WhileThePeerServes_BlamesItsGateways() =>
        Assert.Contains("mesh gateways of east", ExplainFailedConnections(serving: AtPeer).Fix, StringComparison.Ordinal);

    [Fact]
    public void NoCallConnects_WhileThePeerIsOnlyAFailover_DoesNotBlameIt()
    {
        var finding = ExplainFailedConnections(serving: Local);

        Assert.EndsWith("Response flags: UF.", finding.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("east", finding.Fix, StringComparison.Ordinal);
    }

    private static Finding ExplainFailedConnections(ClusterTarget serving)
    {
        var path = new UpstreamPath("127.0.0.1:9191", ServiceProtocol.Tcp, [Local with { Failover = [AtPeer.Name] }, AtPeer], Table: null);
        var call = new ResolvedCall
        {
            Source = "web",
            Destination = "api",
            ExternalAddress = null,
            Query = new CallQuery("", "", [], null),
            SourceProxies = [],
            ProxiesWithUpstream = [],
            Path = path,
            Ingress = null,
            Request = null,
        };
        var routed = new RoutedCall(null, path.Rules[0], [new Hop(path.Rules[0].Shares[0], serving, null)]);
        var calls = new TrafficStats();
        calls.Values[TrafficStats.RequestsIndex] = 10;
        calls.Values[TrafficStats.ErrorsIndex] = 10;
        calls.AddFlag("UF", 10);
        return new TrafficStep(call, routed).Explain(new ObservedCalls(calls, calls, (_, _) => true));
    }
}
