using System.Text.RegularExpressions;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>The faults in which nothing crashes: things hang, slow down, fill up or expire.</summary>
internal sealed class SlowFaults(AgingMesh mesh, Random random)
{
    /// <summary>Claimed by a fault that impairs a server, so that a quorum of healthy ones remains.</summary>
    public const string Quorum = "quorum";

    /// <summary>Longer than any certificate lasts.</summary>
    private static readonly int BeyondExpiry = (int)RenewingIssuer.Lifetime.TotalSeconds + 10;

    private static readonly string[] Servers = Deployment.Servers;

    /// <summary>One fault of each kind, shuffled.</summary>
    public Fault[] Draw()
    {
        var audit = mesh.Disks[AgingMesh.AuditDisk];
        var cache = mesh.Disks[AgingMesh.CacheDisk];
        Fault[] faults =
        [
            FreezeDataDisk("frozen-leader", leads: true),
            FreezeDataDisk("frozen-follower", leads: false),
            Fault.Hold("frozen-audit", [AgingMesh.AuditDisk], audit.FreezeAsync, audit.ThawAsync) with { Component = () => "audit log" },
            Fault.Hold("frozen-cache", [AgingMesh.CacheDisk], cache.FreezeAsync, cache.ThawAsync) with { MinSeconds = 60 },
            FillDataDisk(Any(Servers)),
            Fault.Hold("full-audit", [AgingMesh.AuditDisk], audit.FillAsync, audit.FreeAsync) with { Component = () => "audit" },
            Fault.Hold("full-cache", [AgingMesh.CacheDisk], cache.FillAsync, cache.FreeAsync),
            new("slow-disks", [Quorum, Fault.Timing], ElectOnSlowDisksAsync) { Component = () => "for each write", MinSeconds = 60 },
            new("starved-leader", [Quorum, Fault.Network, Fault.Timing], _ => StarveAndFloodAsync()),
            new("reset-connections", [Fault.Network], _ => mesh.ResetPeerConnectionsAsync()),
            new("restore", [Quorum, AgingMesh.AuditDisk, Fault.Timing], RestoreAsync),
            Cut("cut-server", Any(Servers), Quorum, site => Link.Around(site, mesh.Hosts.Names.Count)),
            Cut("cut-from-servers", Any(SoakMesh.Apis), Fault.Instance, site => Servers.SelectMany((_, s) => Link.Between(site, s))),
            new("absent-issuer", [], WithholdIntermediatesAsync) { Component = () => "issuer", MinSeconds = BeyondExpiry, IsOutage = true },
        ];
        random.Shuffle(faults);
        return faults;
    }

    private T Any<T>(T[] choices) => choices[random.Next(choices.Length)];

    /// <summary>Of the server that configures api0, whose intentions would go stale.</summary>
    private Fault FreezeDataDisk(string kind, bool leads)
    {
        var server = "";
        return Fault.Hold(kind, [Quorum], FreezeAsync, () => mesh.Disks[server].ThawAsync()) with { Component = () => $"disk-{server}" };

        async Task FreezeAsync()
        {
            server = await mesh.ServerOfAsync("api0");
            await mesh.MakeLeaderAsync(leads ? server : Servers.First(other => other != server));
            await mesh.Disks[server].FreezeAsync();
        }
    }

    private Fault FillDataDisk(string server) =>
        Fault.Hold($"full-data {server}", [Quorum], mesh.Disks[server].FillAsync, mesh.Disks[server].FreeAsync) with
        {
            Component = () => $"disk-{server}",
        };

    /// <summary>The partition outlasts every certificate of the host, and several renewals of the CA.</summary>
    private Fault Cut(string kind, string host, string claim, Func<int, IEnumerable<Link>> links)
    {
        var network = mesh.Hosts.Network;
        var site = mesh.Hosts.Names.ToList().IndexOf(host);
        return Fault.Hold($"{kind} {host}", [Fault.Network, host, claim], () => network.CutAsync(links(site)), network.HealAsync) with
        {
            // The instance of a silent sidecar is removed in the end, and the check then knows nothing of it.
            Component = claim == Quorum ? () => host : null,
            MinSeconds = BeyondExpiry,
        };
    }

    private async Task WithholdIntermediatesAsync(TimeSpan duration)
    {
        mesh.Issuer.Stop();
        await Task.Delay(duration - TimeSpan.FromSeconds(5));

        // Open connections would hide that the servers' certificates have expired.
        await mesh.ResetPeerConnectionsAsync();
        await Task.Delay(TimeSpan.FromSeconds(5));
        mesh.Issuer.Resume();
    }

    private async Task RestoreAsync(TimeSpan duration)
    {
        await mesh.RestoreFirstBackupAsync();
        await Task.Delay(duration);
    }

    /// <summary>Every sync of every server takes 2.5 s, and the leader is paused for long enough to be replaced.</summary>
    private async Task ElectOnSlowDisksAsync(TimeSpan duration)
    {
        await mesh.MakeLeaderAsync("s0");
        string[] delay = ["-o", "/dev/null", "-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_enter=2500000"];
        var strace = Programs.Find("strace")!;
        var tracers = Servers.Select(server => ProgramProcess.Start("strace", strace, [.. delay, "-p", DiskThreadOf(server)])).ToList();
        try
        {
            await Task.WhenAll(tracers.Select(tracer => tracer.WaitForLineAsync("attached")));
            mesh.Deployment["s0"].Send(Signal.Stop);
            await Task.Delay(TimeSpan.FromSeconds(2));
            mesh.Deployment["s0"].Send(Signal.Continue);
            await KeepWritingAsync(duration);
        }
        finally
        {
            await Task.WhenAll(tracers.Select(tracer => tracer.DisposeAsync().AsTask()));
        }
    }

    /// <summary>An idle disk is not slow, so nothing would report it. A write may fail during the election.</summary>
    private async Task KeepWritingAsync(TimeSpan duration)
    {
        using var client = mesh.ClientOf("s1");
        using var end = new CancellationTokenSource(duration);
        while (!end.IsCancellationRequested)
        {
            var write = client.PutAsync("/v1/kv/slow", new StringContent(Guid.NewGuid().ToString()), end.Token);
            await Task.WhenAny(write);
            await Task.Delay(TimeSpan.FromSeconds(1));
        }
    }

    private string DiskThreadOf(string server) =>
        Path.GetFileName(Directory.GetDirectories($"/proc/{mesh.Deployment[server].Id}/task").Single(IsDiskThread));

    private static bool IsDiskThread(string folder)
    {
        try
        {
            return File.ReadAllText($"{folder}/comm").StartsWith("konsul-raft-dis", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            // The thread has ended since it was listed, which the disk's thread never does.
            return false;
        }
    }

    /// <summary>2,000 clients read from a leader that has a quarter of a core. That may delay them, but must cause no election.</summary>
    private async Task StarveAndFloodAsync()
    {
        await mesh.MakeLeaderAsync("s0");
        await Task.Delay(TimeSpan.FromSeconds(1));
        var term = await TermAsync();
        mesh.Caps["s0"].Limit(cores: 0.25);
        try
        {
            var url = $"http://{mesh.Hosts["s0"].At(8500)}/v1/health/service/api?stale&token={Deployment.RootToken}";
            await mesh.OutputAsync("web0", $"prlimit --nofile=4096 wrk --threads 1 --connections 2000 --duration 15s {url}");
        }
        finally
        {
            mesh.Caps["s0"].Limit(cores: null);
        }

        Assert.True(await TermAsync() == term, "the starved leader was deposed");

        async Task<string> TermAsync() =>
            Regex.Match(await mesh.Deployment.CallAsync("s1", HttpMethod.Get, "/metrics"), @"(?m)^konsul_raft_term\S* \d+").Value;
    }
}
