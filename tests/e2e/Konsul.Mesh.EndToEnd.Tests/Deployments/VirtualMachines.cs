using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Deployments;

/// <summary>
/// Hosts that each run systemd in their own namespaces, and a workstation with the release's tarball. eng/suites/production has the
/// machines, and their stand-ins for ssh and sudo.
/// </summary>
internal sealed class VirtualMachines : IAsyncDisposable
{
    private static readonly string Scripts = Path.Combine(Programs.Root, "eng", "suites", "production");

    private readonly Dictionary<string, string> _environment;
    private readonly Dictionary<string, ProgramProcess> _machines = [];

    private VirtualMachines(Hosts hosts)
    {
        Hosts = hosts;
        var tools = Directory.CreateDirectory(hosts.PathOf("tools")).FullName;
        foreach (var tool in new[] { "ssh", "sudo" })
            File.Copy(Path.Combine(Scripts, $"{tool}.sh"), Path.Combine(tools, tool));
        Folder = Directory.CreateDirectory(hosts.PathOf("work")).FullName;
        _environment = new() { ["MACHINES"] = hosts.PathOf(""), ["HOME"] = Folder, ["PATH"] = $"{tools}:/usr/sbin:/usr/bin:/sbin:/bin" };
        Workstation = new Walkthrough(hosts, Folder, _environment)
        {
            IsStrict = true,
            Isolation = ["--mount"],
            Setup = $"mount --bind {hosts.PathOf("hosts")} /etc/hosts && mount --bind {hosts.PathOf("nsswitch.conf")} /etc/nsswitch.conf",
        };
    }

    public Hosts Hosts { get; }

    public Walkthrough Workstation { get; }

    private string Folder { get; }

    /// <param name="names">Each is also the machine's host name, unless it has the form NAME=HOSTNAME.</param>
    public static async Task<VirtualMachines> StartAsync(params string[] names)
    {
        foreach (var program in new[] { "systemd-analyze", "dbus-daemon", "nginx" })
            Assert.SkipWhen(Programs.Find(program) is null, $"{program} is not installed");
        var machines = new VirtualMachines(await TestHosts.CreateAsync([Walkthrough.HostName, .. names.Select(n => n.Split('=')[0])]));
        try
        {
            foreach (var parts in names.Select(name => name.Split('=')))
                machines.Boot(parts[0], hostName: parts[^1]);
            await machines.PackAsync();
            return machines;
        }
        catch
        {
            await machines.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (name, machine) in _machines)
        {
            await using var journal = Hosts[Walkthrough.HostName].Start(
                "journal", "timeout", ["10", Hosts.PathOf("tools/ssh"), Hosts[name].Address, "journalctl -o cat -n 40"], _environment);
            await journal.WaitForExitAsync();
            Hosts.Log?.Invoke($"--- {name}\n{machine.Output}\n{journal.Output}");
            machine.Send(Signal.Terminate);
            await machine.WaitForExitAsync();
            await machine.DisposeAsync();
        }

        await Hosts.DisposeAsync();
    }

    /// <summary>The parts of the release's tarball that the pages use, with the programs under test.</summary>
    private async Task PackAsync()
    {
        const string Pack = """
            mkdir -p konsul-mesh-test/bin && cp "$1"/konsul{-server,-proxy,ctl} konsul-mesh-test/bin &&
            cp -RL "$2"/{systemd,prometheus} konsul-mesh-test &&
            tar -c konsul-mesh-test | gzip -1 >konsul-mesh-test.tar.gz && rm -r konsul-mesh-test
            """;
        var deploy = Path.Combine(Programs.Root, "deploy");
        await using var pack = ProgramProcess.Start("tar", "env", ["-C", Folder, "bash", "-c", Pack, "bash", Hosts.Dist, deploy]);
        Assert.True(await pack.WaitForExitAsync() == 0, pack.Output);
    }

    private void Boot(string name, string hostName)
    {
        var site = Hosts[name];
        Hosts.SetRecords(name, site.Address);
        string[] command = ["--mount", "--uts", "--ipc", Path.Combine(Scripts, "machine.sh"), hostName, site.Address];
        _machines[name] = site.Start(name, "unshare", command, _environment);
    }
}
