using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>A Konsul control plane with two sidecars, started as a user would start them. The server's CPU is not the pair's.</summary>
internal sealed class KonsulPair : ProxyPair
{
    /// <summary>The pair of another build, measured in turns with this one.</summary>
    public const string NameBefore = "konsul-before";

    public const string NameUnlimited = "konsul-unlimited";

    /// <summary>The pair that reaches its app over a Unix socket.</summary>
    public const string NameOnSocket = "konsul-socket";

    public const string HttpDefaults = """{"Kind":"service-defaults","Name":"api","Protocol":"http"}""";

    /// <summary>Typical rules for a service. None rejects a benchmark request.</summary>
    private static readonly string[] Rules =
    [
        HttpDefaults,
        """{"Kind":"service-router","Name":"api","Routes":[{"Match":{"HTTP":{"PathPrefix":"/"}},"Destination":{"RequestTimeout":"10s"}}]}""",
        """{"Kind":"service-intentions","Name":"api","Sources":[{"Name":"web","Permissions":[{"Action":"allow","HTTP":{"PathPrefix":"/"}}]}]}""",
        """{"Kind":"rate-limit","Name":"api","Limits":[{"Name":"all","Limit":10000000,"Window":"1s","Mode":"local"}]}""",
    ];

    private readonly KonsulServer _server;
    private readonly bool _ownsServer;

    private KonsulPair(string name, string settings, KonsulServer server, bool ownsServer)
    {
        Name = name;
        Settings = $"{settings}: 1 process per side, no thread or memory setting, intentions, metrics and load balancing enabled";
        _server = server;
        _ownsServer = ownsServer;
    }

    public override string Name { get; }

    public override string Settings { get; }

    public override string HopProtocol => "h2";

    public (int Outbound, int Inbound) AdminPorts { get; private init; }

    /// <param name="server">A running server that outlives the pair, or null to start one.</param>
    /// <param name="arguments">Extra arguments for both sidecars.</param>
    /// <param name="hasRules">Whether the service has <see cref="Rules"/>.</param>
    public static async Task<KonsulPair> StartAsync(
        string bin, PairSetup setup, KonsulServer? server, CancellationToken cancel, string name = "konsul", string protocol = "http",
        string[]? arguments = null, bool hasRules = false, bool usesSocket = false)
    {
        protocol = setup.Topology == Topology.Grpc ? "grpc" : protocol;
        var own = server is null;
        if (server is null)
        {
            server = await KonsulServer.StartAsync(bin, setup.Folder, setup.Time, cancel);
            server.ProxyLimits = setup.Limits;
        }

        KonsulSidecar? api = null;
        KonsulSidecar? web = null;
        try
        {
            foreach (var entry in setup.Topology == Topology.Incident ? [HttpDefaults, .. IncidentRules.ConfigEntries]
                : hasRules ? Rules : [])
            {
                await server.PutAsync("config", JsonNode.Parse(entry), cancel);
            }

            var outbound = FreePorts.Next();
            var gateways = new KonsulGateways(bin, setup, server, arguments ?? []);
            api = setup.Topology == Topology.Egress
                ? await gateways.StartTerminatingAsync(cancel)
                : await StartSidecarAsync("api", setup.AppPort, usesSocket ? ["--service-socket", setup.AppSocket!] : []);
            web = setup.Topology switch
            {
                Topology.Ingress => await gateways.StartIngressAsync(outbound, cancel),
                Topology.Gateway or Topology.Authorizer => await gateways.StartGatewayAsync(outbound, cancel),
                _ => await StartSidecarAsync("web", FreePorts.Next(), "--upstream", $"api:{outbound}"),
            };
            var settings = setup.Topology == Topology.Incident ? "a route with a retry, an L7 intention, a rate limit"
                : hasRules ? "a route with a timeout, an L7 intention, a rate limit"
                : string.Join(' ', arguments ?? ["default settings"]);
            return new KonsulPair(name, $"{settings}, with {server.ProxyLimits}", server, own)
            {
                OutboundPort = outbound,
                InboundPort = api.InboundPort,
                Outbound = web.Process,
                Inbound = api.Process,
                Topology = setup.Topology,
                AdminPorts = (web.AdminPort, api.AdminPort),
            };
        }
        catch
        {
            await DisposeAllAsync(web?.Process, api?.Process, own ? server : null);
            throw;
        }

        Task<KonsulSidecar> StartSidecarAsync(string service, int appPort, params string[] more)
        {
            string[] role = ["--service", service, "--service-port", $"{appPort}", "--inbound-addr", "127.0.0.1:0", "--protocol", protocol];
            return KonsulSidecar.StartAsync(bin, setup.Folder, service, server, [.. role, .. more, .. arguments ?? []], setup.Time, cancel);
        }
    }

    public override async Task<(X509Certificate2 Certificate, string ServerName)?> GoodClientAsync(CancellationToken cancel) =>
        await _server.LeafAsync("web", cancel) is { } leaf
            ? (leaf, $"api.default.dc1.internal.{await _server.TrustDomainAsync(cancel)}")
            : null;

    public override async Task<(PathCounters Outbound, PathCounters Inbound)?> ReadPathsAsync(CancellationToken cancel) =>
        (await PathCounters.ReadAsync(AdminPorts.Outbound, cancel), await PathCounters.ReadAsync(AdminPorts.Inbound, cancel));

    // The address it dials comes out of the catalog, and the identity it demands out of the mesh's CA.
    public override (ProgramProcess Process, int Port)? StartOutboundTo(int port) => null;

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        if (_ownsServer)
        {
            await _server.DisposeAsync();
        }
    }

    private static async Task DisposeAllAsync(params IAsyncDisposable?[] started)
    {
        foreach (var one in started)
        {
            if (one is not null)
            {
                await one.DisposeAsync();
            }
        }
    }
}
