using System.Security.Cryptography;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Wan;

/// <summary>Datacenters with ACLs and default deny, which share one workload subnet and reach only each other's gateway ports.</summary>
public abstract class WanTopology(Hosts hosts) : IAsyncDisposable
{
    private WideAreaNetwork? _network;

    /// <summary>In the order of the hosts.</summary>
    public abstract IReadOnlyList<WanDatacenter> All { get; }

    public Hosts Hosts => hosts;

    /// <summary>Why it cannot run here; null if it can.</summary>
    public static async Task<string?> WhyNotAsync()
    {
        if (Programs.Find("nginx") is null)
            return "nginx is not installed";
        return File.Exists("/dev/net/tun") ? await NetworkNamespaces.WhyNotAsync() : "there is no /dev/net/tun";
    }

    /// <summary>Drops the packets of one gateway, or of the whole datacenter, until <see cref="Heal"/>.</summary>
    public void Silence(WanDatacenter datacenter, int? gateway = null) =>
        _network!.Silence(All.ToList().IndexOf(datacenter), 8443 + gateway);

    public void Heal() => _network!.Heal();

    /// <summary>Until the servers exchange changes and every route leads where it should.</summary>
    public abstract Task UntilServingAsync();

    public async ValueTask DisposeAsync()
    {
        foreach (var datacenter in All)
            datacenter.Dispose();
        if (_network is not null)
            await _network.DisposeAsync();
        await hosts.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    /// <summary>Configures the servers, which are starting, and starts the proxies.</summary>
    protected abstract Task SetUpAsync();

    /// <param name="roundTrip">In milliseconds.</param>
    /// <param name="log">Receives the last lines of each program at disposal.</param>
    /// <param name="programs">Their folder; by default that of <see cref="Programs"/>.</param>
    protected async Task LaunchAsync(Func<Link, int> roundTrip, Action<string>? log, string? programs)
    {
        try
        {
            (hosts.Log, hosts.Dist) = (log, programs ?? hosts.Dist);
            hosts.OpensProxies = true;
            _network = await WideAreaNetwork.CreateAsync(hosts.Network, link => TimeSpan.FromMilliseconds(roundTrip(link)), 8443, 8444);
            hosts.SetRecords("servers.internal", "10.0.0.10", "10.0.0.11", "10.0.0.12");
            for (var server = 0; server < 3; server++)
                hosts.SetRecords($"s{server}.internal", $"10.0.0.1{server}");
            foreach (var (site, datacenter) in All.Index())
            {
                hosts.SetRecords($"{datacenter.Name}.wan.test", WideAreaNetwork.AddressOf(site));
                await _network.AddLocalSubnetAsync(site, "10.0.0.1/24");
                var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
                await File.WriteAllTextAsync(hosts.PathOf($"{datacenter.Name}.kek"), key);
                datacenter.StartServers();
            }

            await SetUpAsync();
            await UntilServingAsync();
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }
}
