using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Deployments;

/// <summary>Follows the production page on separate hosts. eng/suites/production has their stand-ins for ssh, sudo and systemctl.</summary>
public sealed class ProductionTests
{
    private const string Replacement = "spare";
    private const string Recovery = "## If all servers are lost";

    /// <summary>Precedes the recovery. Within 30 s of the rotation, each sidecar has a leaf of a root that the snapshot lacks.</summary>
    private const string Disaster = """
        $ konsulctl ca rotate >/dev/null
        $ until konsulctl ca status | grep -q retiring; do sleep 1; done; sleep 32
        $ for host in s1 s2 s3; do ssh $host 'sudo systemctl disable --quiet --now konsul-server && sudo rm -r /var/lib/konsul-server'; done
        $ ssh app2 curl -sI http://127.0.0.1:9191/ | grep ^HTTP
        HTTP/1.1 200 OK


        """;

    private static readonly string[] Machines = ["s1", "s2", "s3", "app1", "app2", Replacement];
    private static readonly string Scripts = Path.Combine(Programs.Root, "eng", "suites", "production");

    [Fact]
    public async Task Commands_FromTheTarballToARestoredCluster_PrintWhatThePageShows()
    {
        await using var hosts = await TestHosts.CreateAsync([Walkthrough.HostName, .. Machines]);
        var folder = Directory.CreateDirectory(hosts.PathOf("work")).FullName;
        var environment = new Dictionary<string, string>
        {
            ["MACHINES"] = hosts.PathOf(""),
            ["HOME"] = folder,
            ["PATH"] = $"{InstallStandIns(hosts)}:/usr/sbin:/usr/bin:/sbin:/bin",
        };
        await PackAsync(hosts, folder);
        hosts.StartApp("app1", "return 200");
        hosts.StartApp("app2", "return 200");
        var machines = Array.ConvertAll(Machines, name => Boot(hosts, name, environment));
        var walkthrough = new Walkthrough(hosts, folder, environment)
        {
            IsStrict = true,
            Isolation = ["--mount"],
            Setup = $"mount --bind {hosts.PathOf("hosts")} /etc/hosts && mount --bind {hosts.PathOf("nsswitch.conf")} /etc/nsswitch.conf",
            AfterCommand = command =>
            {
                if (command.Contains("systemctl disable", StringComparison.Ordinal))
                    hosts.SetRecords("s3", hosts[Replacement].Address);
            },
        };

        try
        {
            await Task.WhenAll(machines.Select(machine => machine.WaitForLineAsync("has booted")));
            var page = Walkthrough.Read("docs/guides/production.md");
            var withDisaster = page.Insert(page.IndexOf(Recovery, StringComparison.Ordinal), Disaster);
            await walkthrough.RunAsync(withDisaster, atLeast: 30, ShownOutput.AssertWhole);
        }
        finally
        {
            foreach (var machine in machines)
            {
                machine.Send(Signal.Kill);
                await machine.DisposeAsync();
            }
        }
    }

    private static string InstallStandIns(Hosts hosts)
    {
        var tools = Directory.CreateDirectory(hosts.PathOf("tools")).FullName;
        foreach (var tool in new[] { "ssh", "sudo", "systemctl" })
            File.Copy(Path.Combine(Scripts, $"{tool}.sh"), Path.Combine(tools, tool));
        return tools;
    }

    /// <summary>The parts of the release's tarball that the page uses, with the programs under test.</summary>
    private static async Task PackAsync(Hosts hosts, string folder)
    {
        const string Pack = """
            mkdir -p konsul-mesh-test/bin && cp "$1"/konsul{-server,-proxy,ctl} konsul-mesh-test/bin && cp -R "$2" konsul-mesh-test &&
            tar -c konsul-mesh-test | gzip -1 >konsul-mesh-test.tar.gz && rm -r konsul-mesh-test
            """;
        var units = Path.Combine(Programs.Root, "deploy", "systemd");
        await using var pack = ProgramProcess.Start("tar", "env", ["-C", folder, "bash", "-c", Pack, "bash", hosts.Dist, units]);
        Assert.True(await pack.WaitForExitAsync() == 0, pack.Output);
    }

    private static ProgramProcess Boot(Hosts hosts, string name, Dictionary<string, string> environment)
    {
        const string Start = """echo $$ >"$MACHINES/$1.pid" && exec unshare --mount --uts --pid --kill-child --mount-proc "$2" "$3" """;
        var site = hosts[name];
        hosts.SetRecords(name, site.Address);
        var hostName = name == Replacement ? "s3" : name;
        return site.Start(name, "sh", ["-c", Start, "sh", site.Address, Path.Combine(Scripts, "machine.sh"), hostName], environment);
    }
}
