using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Wan;

/// <summary>
/// Three datacenters with ACLs and default deny, which share one workload subnet and reach only each other's gateway ports. The round trip
/// is 40 ms, and 60 ms between dc1 and dc2, so that the nearest is not also the first by name.
/// </summary>
public sealed class WanMesh : IAsyncDisposable
{
    private readonly Hosts _hosts;
    private readonly WideAreaNetwork _network;

    private WanMesh(Hosts hosts, WideAreaNetwork network)
    {
        (_hosts, _network) = (hosts, network);
        Dc1 = new WanDatacenter(hosts, "dc1") { Servers = 3, Gateways = 1, ApiInstances = 1, DatabaseIn = "dc3" };
        Dc2 = new WanDatacenter(hosts, "dc2") { Servers = 3, Gateways = 2, ApiInstances = 4, DatabaseIn = "dc3" };
        Dc3 = new WanDatacenter(hosts, "dc3") { Servers = 1, Gateways = 1, ApiInstances = 1, DatabaseIn = "dc2" };
    }

    /// <summary>The primary at the start.</summary>
    public WanDatacenter Dc1 { get; }

    public WanDatacenter Dc2 { get; }

    public WanDatacenter Dc3 { get; }

    public IReadOnlyList<WanDatacenter> All => [Dc1, Dc2, Dc3];

    public Hosts Hosts => _hosts;

    /// <summary>Why it cannot run here; null if it can.</summary>
    public static async Task<string?> WhyNotAsync() =>
        Programs.Find("nginx") is null ? "nginx is not installed"
        : !File.Exists("/dev/net/tun") ? "there is no /dev/net/tun"
        : await NetworkNamespaces.WhyNotAsync();

    /// <param name="log">Receives the last lines of each program at disposal.</param>
    /// <param name="programs">Their folder; by default that of <see cref="Programs"/>.</param>
    public static async Task<WanMesh> StartAsync(Action<string>? log = null, string? programs = null)
    {
        var hosts = await Hosts.CreateAsync("dc1", "dc2", "dc3");
        (hosts.Log, hosts.Dist) = (log, programs ?? hosts.Dist);
        var network = await WideAreaNetwork.CreateAsync(
            hosts.Network, link => TimeSpan.FromMilliseconds(link.From + link.To == 1 ? 60 : 40), 8443, 8444);
        var mesh = new WanMesh(hosts, network);
        try
        {
            await mesh.SetUpAsync();
            return mesh;
        }
        catch
        {
            await mesh.DisposeAsync();
            throw;
        }
    }

    /// <summary>Drops the packets of one gateway, or of the whole datacenter, until <see cref="Heal"/>.</summary>
    public void Silence(WanDatacenter datacenter, int? gateway = null) =>
        _network.Silence(All.ToList().IndexOf(datacenter), 8443 + gateway);

    public void Heal() => _network.Heal();

    /// <summary>Until every datacenter replicates and every route leads where it should.</summary>
    public async Task UntilServingAsync()
    {
        foreach (var datacenter in All)
        {
            await datacenter.UntilReplicatingAsync();
            await datacenter.UntilReachesAsync(WanRoute.Database, $"{datacenter.DatabaseIn}-db");
        }

        await Dc1.UntilReachesAsync(WanRoute.Api, "dc1-api0");
        await Dc1.UntilReachesAsync(WanRoute.ApiInDc2, "dc2-api0", "dc2-api1", "dc2-api2", "dc2-api3");
    }

    /// <summary>Until the primary's new root is active and has signed the roots of both secondaries.</summary>
    public async Task RotateRootAsync(WanDatacenter primary)
    {
        var old = (string?)(await primary.GetAsync("/v1/connect/ca/roots"))["ActiveRootID"];
        if (await primary.ShellAsync("konsulctl ca rotate --timeout 100s") is { Code: not 0 } failed)
            throw new InvalidOperationException(failed.Output);
        await Eventually.HoldsAsync(
            "the new root is active",
            async () => (string?)(await primary.GetAsync("/v1/connect/ca/roots"))["ActiveRootID"] != old);
        foreach (var secondary in All.Where(d => d != primary))
            await UntilSignedByAsync(primary, secondary);
    }

    /// <summary>Until a new leaf of the secondary verifies against the primary's active root alone.</summary>
    public static Task<TimeSpan> UntilSignedByAsync(WanDatacenter primary, WanDatacenter secondary) => Eventually.HoldsAsync(
        $"{secondary.Name} chains to {primary.Name}", async () =>
        {
            await Task.Delay(200);
            var roots = (await primary.GetAsync("/v1/connect/ca/roots"))["Roots"]!.AsArray();
            var leaf = await secondary.GetAsync($"/v1/agent/connect/ca/leaf/probe-{Guid.NewGuid():N}");
            X509Certificate2Collection sent = [];
            sent.ImportFromPem((string)leaf["CertPEM"]!);
            using var chain = new X509Chain();
            (chain.ChainPolicy.TrustMode, chain.ChainPolicy.RevocationMode) =
                (X509ChainTrustMode.CustomRootTrust, X509RevocationMode.NoCheck);
            chain.ChainPolicy.DisableCertificateDownloads = true;
            chain.ChainPolicy.CustomTrustStore.ImportFromPem((string)roots.Single(r => (bool)r!["Active"]!)!["RootCert"]!);
            chain.ChainPolicy.ExtraStore.AddRange(sent);
            return chain.Build(sent[0]) ? null : string.Join(", ", chain.ChainStatus.Select(s => s.Status));
        });

    public async ValueTask DisposeAsync()
    {
        foreach (var datacenter in All)
            datacenter.Dispose();
        await _network.DisposeAsync();
        await _hosts.DisposeAsync();
    }

    private async Task SetUpAsync()
    {
        _hosts.SetRecords("servers.internal", "10.0.0.10", "10.0.0.11", "10.0.0.12");
        foreach (var (site, datacenter) in All.Index())
        {
            _hosts.SetRecords($"s{site}.internal", $"10.0.0.1{site}");
            _hosts.SetRecords($"{datacenter.Name}.wan.test", WideAreaNetwork.AddressOf(site));
            await _network.AddLocalSubnetAsync(site, "10.0.0.1/24");
            var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
            await File.WriteAllTextAsync(_hosts.PathOf($"{datacenter.Name}.kek"), key);
            datacenter.StartServers();
        }

        string[] entries =
        [
            """{"Kind":"proxy-defaults","Name":"global","MeshGateway":{"Mode":"local"}}""",
            """{"Kind":"service-defaults","Name":"api","Protocol":"http"}""",
            """{"Kind":"service-defaults","Name":"db","Protocol":"tcp"}""",
            """{"Kind":"service-defaults","Name":"web","UpstreamConfig":{"Defaults":{"PassiveHealthCheck":{"BaseEjectionTime":"1s"}}}}""",
            """
            {"Kind":"service-resolver","Name":"api","LoadBalancer":{"Policy":"round_robin"},"Failover":{"*":{"Datacenters":["dc1","dc2"]}}}
            """,
            """{"Kind":"service-intentions","Name":"api","Sources":[{"Name":"web","Action":"allow"}]}""",
            """{"Kind":"service-intentions","Name":"db","Sources":[{"Name":"web","Action":"allow"}]}""",
        ];
        foreach (var entry in entries)
            await WanDatacenter.UntilAsync("dc1 takes writes", () => Dc1.PutAsync("/v1/config", entry));
        var tokens = new Dictionary<string, string>();
        foreach (var service in (string[])["border", "web", "api", "db"])
        {
            var token = await Dc1.PutAsync("/v1/acl/token", $$"""{"ServiceIdentities":[{"ServiceName":"{{service}}"}]}""");
            tokens[service] = (string)token["SecretID"]!;
        }

        foreach (var datacenter in All)
            await datacenter.StartProxiesAsync(tokens);
        await UntilServingAsync();
    }
}
