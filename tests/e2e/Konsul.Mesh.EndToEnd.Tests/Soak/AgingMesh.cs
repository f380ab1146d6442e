using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>
/// A <see cref="Deployments.Deployment"/> that ages quickly: its CA follows an issuer, and every certificate lasts about a minute. The
/// servers have a CPU cap and a data disk each, and share a disk for audit logs and backups. web has a disk for its cache.
/// </summary>
internal sealed class AgingMesh(Deployment deployment) : IAsyncDisposable
{
    public const string AuditDisk = "audit";
    public const string CacheDisk = "web0";

    private byte[] _firstBackup = [];

    public Deployment Deployment => deployment;

    public Hosts Hosts => deployment.Hosts;

    public RenewingIssuer Issuer { get; } = new(deployment.Hosts.PathOf("issuer.pem"), deployment.Hosts.PathOf("root.pem"));

    public Dictionary<string, LoopDisk> Disks { get; } = [];

    public Dictionary<string, CpuCap> Caps { get; } = [];

    public async Task StartAsync()
    {
        await ProvisionAsync();
        deployment.Launch = Launch;
        await deployment.StartServersAsync("raft", leafTtl: "45s");
        await deployment.CallAsync("s0", HttpMethod.Put, "/v1/config", new { Kind = "service-defaults", Name = "api", Protocol = "http" });
        await deployment.StartWorkloadsAsync();
        await deployment.UntilServingAsync();

        using var client = ClientOf("s0");
        _firstBackup = await client.GetByteArrayAsync("/v1/snapshot");

        // The first connections proved the join token, and would outlive every certificate.
        await ResetPeerConnectionsAsync();
        await deployment.UntilServingAsync();
    }

    /// <summary>With the root token, and patient enough for slow disks.</summary>
    public HttpClient ClientOf(string server)
    {
        var client = Hosts.Client(server, Deployment.PortOf(server));
        client.DefaultRequestHeaders.Add("X-Consul-Token", Deployment.RootToken);
        client.Timeout = TimeSpan.FromSeconds(12);
        return client;
    }

    public Task ResetPeerConnectionsAsync() =>
        Task.WhenAll(Deployment.Servers.Select(server => OutputAsync(server, "ss --kill --tcp dport = :7000")));

    public async Task RestoreFirstBackupAsync()
    {
        using var client = ClientOf("s0");
        using var response = await client.PutAsync("/v1/snapshot", new ByteArrayContent(_firstBackup));
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>The server that configures a sidecar. Older connections to other servers may still be open, but carry no reports.</summary>
    public async Task<string> ServerOfAsync(string workload)
    {
        var sockets = await OutputAsync(workload, "ss --no-header --tcp --numeric --info --oneline state established dport = :8503");
        var busiest = sockets.Split('\n').MinBy(MillisecondsSinceSent)!;

        // A dual-stack socket's address is shown as [::ffff:10.0.0.1]:8503.
        busiest = busiest.Replace("]:", ":", StringComparison.Ordinal);
        return Deployment.Servers.Single(server => busiest.Contains(Hosts[server].At(8503), StringComparison.Ordinal));

        static long MillisecondsSinceSent(string socket) =>
            long.TryParse(socket.Split("lastsnd:").Last().Split(' ')[0], out var elapsed) ? elapsed : 0;
    }

    public Task MakeLeaderAsync(string server) => Deployment.UntilAsync($"{server} leads", async () =>
    {
        var members = JsonNode.Parse(await deployment.CallAsync(server, HttpMethod.Get, "/v1/operator/raft/configuration"))!["Servers"]!;
        var member = members.AsArray().Single(m => (string?)m!["Node"] == server)!;
        if (!(bool)member["Leader"]!)
            await deployment.CallAsync(server, HttpMethod.Post, $"/v1/operator/raft/transfer-leader?id={member["ID"]}");
    });

    /// <summary>Runs a command as root on a host.</summary>
    public async Task<string> OutputAsync(string host, string command)
    {
        var process = Hosts.Start(host, command, asRoot: true);
        Assert.True(await process.WaitForExitAsync() == 0, $"{command}: {process.Output}");
        return process.Output.Trim();
    }

    public async ValueTask DisposeAsync()
    {
        Issuer.Dispose();

        // A process that waits for a frozen disk cannot be killed.
        await Task.WhenAll(Disks.Values.Select(disk => disk.ThawAsync()));
        await deployment.DisposeAsync();
        foreach (var disk in Disks.Values)
            await disk.DisposeAsync();
        foreach (var cap in Caps.Values)
            cap.Dispose();
    }

    private async Task ProvisionAsync()
    {
        foreach (var owner in Deployment.Servers.Append(AuditDisk).Append(CacheDisk))
        {
            Disks[owner] = await LoopDisk.MountAsync(Deployment.Servers.Contains(owner) ? 256 : 32);
            Directory.CreateSymbolicLink(Hosts.PathOf($"disk-{owner}"), Disks[owner].Path);
        }

        foreach (var server in Deployment.Servers)
        {
            var cap = CpuCap.TryCreate($"konsul-{Hosts.Network.Name}-{server}");
            Assert.SkipWhen(cap is null, "cgroups cannot be created here");
            Caps[server] = cap;
        }
    }

    private ProgramProcess Launch(string unit, string host, string command)
    {
        if (!Deployment.Servers.Contains(unit))
            return Hosts.Start(host, $"{command} --issuer-root ~/root.pem");

        var issuer = "--ca-issuer-cert ~/issuer.pem --ca-issuer-key ~/issuer.pem --ca-issuer-interval 2s --ca-skew 2s --ca-publish-wait 5s";
        var files = $"--audit-file ~/disk-{AuditDisk}/{unit}.log --backup-dir ~/disk-{AuditDisk}/backups --backup-interval 20s";
        return Hosts.Start(host, $"{command} {issuer} {files} --http-max-conns-per-client 0", setup: Caps[unit].Join);
    }
}
