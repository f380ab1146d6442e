using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;
using static Konsul.Mesh.Server.Tests.Features.Traffic.Reports;

namespace Konsul.Mesh.Server.Tests.Features.Contracts;

/// <summary>
/// A server whose clock stands still, so that its responses are the same in every run. web calls two subsets of api, db over TCP and a
/// host outside the mesh. job is denied by api. Only api's sidecar is connected.
/// </summary>
public sealed class ObservedMesh : IAsyncLifetime
{
    private static readonly ProxyNode ApiProxy = new() { Node = "n1", ProxyId = "api-sidecar-proxy", Version = "0.5.0" };

    private GrpcChannel _channel = null!;
    private AsyncDuplexStreamingCall<DeltaRequest, DeltaResponse> _discovery = null!;

    internal AclServer Acl { get; } = new();

    /// <summary>A token that may read api and nothing else.</summary>
    internal string ReaderToken { get; private set; } = "";

    private static Metadata RootToken => new() { { "x-consul-token", AclServer.Root } };

    public async ValueTask InitializeAsync()
    {
        var clock = new ManualTimeProvider(new DateTimeOffset(2030, 1, 1, 0, 0, 0, 250, TimeSpan.Zero));
        Acl.Server = await TestServer.StartAsync(clock, change: settings => settings with { ManagementToken = AclServer.Root });
        ReaderToken = await Acl.TokenAsync("""service "api" { policy = "read" }""");
        await RegisterAsync();
        clock.Jump(TimeSpan.FromSeconds(7));
        ReportTraffic();

        _channel = GrpcTests.Dial(Acl.Server);
        _discovery = new Wire.V1.Discovery.DiscoveryClient(_channel).StreamDeltas(RootToken);
        await _discovery.RequestStream.WriteAsync(new DeltaRequest { Node = ApiProxy, Type = ResourceType.Listener, Subscribe = { "*" } });
        await _discovery.ResponseStream.MoveNext(CancellationToken.None);

        // A check would wait on the clock for an update that is still unanswered.
        var nonce = _discovery.ResponseStream.Current.Nonce;
        var rejection = new DeltaRequest { Type = ResourceType.Listener, Nonce = nonce, Error = new() { Message = "port in use" } };
        await _discovery.RequestStream.WriteAsync(rejection);
        await Eventually.HoldsAsync("the server has the rejection", async () =>
        {
            var proxies = (await Acl.MustAsync("GET", "/v1/mesh/proxies")).Text;
            return proxies.Contains("port in use", StringComparison.Ordinal) ? null : proxies;
        });
    }

    public async ValueTask DisposeAsync()
    {
        _discovery.Dispose();
        _channel.Dispose();
        await Acl.DisposeAsync();
    }

    /// <summary>Opens the report stream of api's sidecar, on which it serves taps.</summary>
    internal async Task<AsyncDuplexStreamingCall<ProxyReport, ReportControl>> OpenReportStreamAsync()
    {
        var stream = new Wire.V1.Traffic.TrafficClient(_channel).Report(RootToken);
        await stream.RequestStream.WriteAsync(new ProxyReport { Node = ApiProxy });
        await stream.ResponseStream.MoveNext(CancellationToken.None);
        return stream;
    }

    private async Task RegisterAsync()
    {
        await PutAsync("/v1/catalog/register", "{'Node':'n1','Address':'192.0.2.1','Service':{'Service':'api'}}");
        await PutAsync("/v1/catalog/register", """
            {'Node':'n1','Address':'192.0.2.1','Service':{'Service':'api-sidecar-proxy','Kind':'connect-proxy','Port':1,
             'Proxy':{'DestinationServiceName':'api','DestinationServiceID':'api','LocalServicePort':2}}}
            """);
        await PutAsync("/v1/catalog/register", "{'Node':'n2','Address':'192.0.2.2','Service':{'Service':'web'}}");
        await PutAsync("/v1/catalog/register", """
            {'Node':'n2','Address':'192.0.2.2','Service':{'Service':'web-sidecar-proxy','Kind':'connect-proxy','Port':1,
             'Proxy':{'DestinationServiceName':'web','DestinationServiceID':'web','Mode':'transparent',
              'Upstreams':[{'DestinationName':'api','LocalBindPort':2},{'DestinationName':'gone','LocalBindPort':3}]}}}
            """);
        await PutAsync("/v1/config", "{'Kind':'service-defaults','Name':'api','Protocol':'http'}");
        await PutAsync("/v1/config", "{'Kind':'service-intentions','Name':'api','Sources':[{'Name':'job','Action':'deny'}]}");
        await PutAsync("/v1/secret/data/services/default/api/db", "{'data':{'password':'é<+>','port':5432.0,'more':{'none':null}}}");

        Task PutAsync(string path, string body) => Acl.MustAsync("PUT", path, body.Replace('\'', '"'));
    }

    private void ReportTraffic()
    {
        var store = Acl.Server.Server.Traffic;
        var served = new EdgeReport(Received("web", "api", 9))
        {
            Errors = 2,
            ClientErrors = 1,
            RequestBytes = 100,
            ResponseBytes = 5_000_000_000,
            Latency = { 0, 2, 4, 0, 3 },
            Flags = { ["UT"] = 1, ["UF"] = 1 },
            Calls = { new CallReport { Method = "GET", Path = "/items/", Prefix = true, Allowed = 9 } },
        };
        var denied = new EdgeReport(Received("job", "api", 1))
        {
            Denied = 1,
            Calls = { new CallReport { Method = "POST", Path = "/orders", Denied = 1 } },
        };
        store.Report("api", 1, served.With(Route("GET /items", 9, 2)), denied, Received("", "api", 1));
        store.Report("db", 1, Connections(Received("web", "db", 0)));
        store.Report(
            "web", 1,
            new EdgeReport(Sent("web", "api", 6)) { Subset = "v1" },
            new EdgeReport(Sent("web", "api", 4)) { Subset = "v2", Errors = 3 }.With(Route("GET /items", 1, 1)),
            Connections(Sent("web", "db", 0)),
            Connections(Sent("web", "pay.test:443", 0)));

        static EdgeReport Connections(EdgeReport edge) => new(edge) { Protocol = Protocol.Tcp, Connections = 3, Open = 1 };
    }
}
