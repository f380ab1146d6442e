using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Deployments;

/// <summary>Follows the production page and that of the later jobs, on separate hosts with the shipped units under systemd.</summary>
public sealed partial class ProductionTests
{
    private const string Replacement = "spare";

    /// <summary>What the production page says that its reader has.</summary>
    private const string Apps = """
        $ ssh app1 useradd api && ssh app2 useradd web


        """;

    /// <summary>Precedes the recovery. Within 30 s of the rotation, each sidecar has a leaf of a root that the snapshot lacks.</summary>
    private const string Disaster = """
        $ konsulctl ca rotate >/dev/null
        $ until konsulctl ca status | grep -q retiring; do sleep 1; done; sleep 32
        $ for host in s1 s2 s3; do ssh $host 'systemctl disable --quiet --now konsul-server && rm -r /var/lib/konsul-server/*'; done
        $ ssh app2 sudo -u web curl -sI http://127.0.0.1:9191/ | grep ^HTTP
        HTTP/1.1 200 OK


        """;

    /// <summary>What the page of the later jobs says that its reader has, and a script that checks the result of a job.</summary>
    private const string Preparation = """
        $ ssh app2 'for user in orders billing reports; do useradd $user; done'
        $ ssh db1 'install -d -o postgres /run/postgresql /srv/db && cd /usr/lib/postgresql/*/bin && \
            sudo -u postgres ./initdb -A trust --no-sync /srv/db >/dev/null && systemd-run -q --uid postgres "$PWD/postgres" -D /srv/db'
        $ cat >verify.sh <<'EOF'
        # verify.sh TARGETS: within a minute, Prometheus scrapes that many and the check is clean.
        count() { curl -s http://mon:9090/api/v1/query --data-urlencode "query=count($1)" | jq -r '.data.result[0].value[1] // 0'; }
        deadline=$(($(date +%s) + 60))
        until [ "$(count 'up == 1')/$(count 'up == 0')" = "$1/0" ] && konsulctl check --strict >/dev/null 2>&1; do
          [ "$(date +%s)" -lt $deadline ] || { curl -s http://mon:9090/api/v1/targets; konsulctl check --strict; exit 1; }
          sleep 2
        done
        EOF


        """;

    /// <summary>In any order of starts each app keeps its name. Without the rules none gets another's, and the check says so.</summary>
    private const string SharedPort = """
        $ cat >query.sh <<'EOF'
        for app in orders billing reports; do
          ssh app2 sudo -u $app psql -h 127.0.0.1 -U postgres -tAc '"select 1"' 2>/dev/null || echo denied
        done
        EOF
        $ ssh app2 systemctl stop 'konsul-sidecar@orders konsul-sidecar@billing konsul-sidecar@reports'
        $ for app in billing reports orders; do ssh app2 systemctl start konsul-sidecar@$app && konsulctl wait --quiet $app; done
        $ sh query.sh
        1 1 denied
        $ ssh app2 sudo -u orders curl -s http://127.0.0.1:8502/health
        {"status":"passing",…}
        $ ssh app2 sudo -u nobody curl -s http://127.0.0.1:8502/v1/agent/services
        This port belongs to the sidecar of web, which serves only the user web.
        $ until [ "$(konsulctl edges --to db | grep -oE 'orders|billing|reports' | sort -u | wc -l)" = 3 ]; do sleep 1; done
        $ ssh app2 systemctl start nftables
        $ sh query.sh
        denied 1 denied
        $ until konsulctl check | grep -q 'orders.*port 5432: It is missing from nftables, and another program'; do sleep 1; done
        $ ssh app2 systemctl reload nftables
        $ until [ "$(echo $(sh query.sh))" = '1 1 denied' ]; do sleep 1; done
        $ sh verify.sh 9


        """;

    /// <summary>The host's ca.pem has only the first root. That verifies the servers for three days, or until a second rotation.</summary>
    private const string Reboot = """

        $ until konsulctl ca status | grep -q retiring; do sleep 1; done
        $ konsulctl ca rotate --quiet && ssh s1 konsulctl ca roots --pem >mesh/ca.pem
        $ ssh mon 'sudo tee /etc/prometheus/ca.pem >/dev/null' <mesh/ca.pem
        $ until ! konsulctl raft peers --ca-cert mesh/web/ca.pem >/dev/null 2>&1; do sleep 1; done
        $ ssh app2 'touch /run/before && systemd-run --quiet --on-active 1s --timer-property AccuracySec=1ms systemctl reboot'
        $ until ssh app2 test ! -e /run/before 2>/dev/null; do sleep 1; done
        $ until [ "$(echo $(sh query.sh))" = '1 1 denied' ]; do sleep 1; done
        $ sh verify.sh 12

        """;

    [Fact]
    public async Task Commands_FromTheTarballToARestoredCluster_PrintWhatThePageShows()
    {
        await using var machines = await VirtualMachines.StartAsync("s1", "s2", "s3", "app1", "app2", $"{Replacement}=s3");
        var hosts = machines.Hosts;
        hosts.StartApp("app1", "return 200");
        hosts.StartApp("app2", "return 200");
        machines.Workstation.AfterCommand = command =>
        {
            if (command.Contains("systemctl disable", StringComparison.Ordinal))
                hosts.SetRecords("s3", hosts[Replacement].Address);
        };

        var page = Before(Walkthrough.Read("docs/guides/production.md"), "## If all servers are lost", Disaster);

        await machines.Workstation.RunAsync(Apps + page, atLeast: 30, ShownOutput.AssertWhole);
    }

    [Fact]
    public async Task LaterJobs_PrintWhatTheirPageShows_AndLeaveEveryProxyScrapedAndTheCheckClean()
    {
        foreach (var program in new[] { "promtool", "psql", "nft" })
            Assert.SkipWhen(Programs.Find(program) is null, $"{program} is not installed");
        await using var machines = await VirtualMachines.StartAsync("s1", "s2", "s3", "app1", "app2", "mon", "db1", "gw", "t1", "u1");
        foreach (var host in new[] { "app1", "app2", "mon" })
            machines.Hosts.StartApp(host, "return 200");
        machines.Workstation.Placeholders["OLD"] = OldToken();

        var firstDay = Walkthrough.Read("docs/guides/production.md").Split("## 4.")[0];
        var jobs = Walkthrough.Read("docs/guides/vms.md");
        jobs = Before(jobs, "## Add workers", "$ sh verify.sh 5\n\n");
        jobs = Before(jobs, "## Add a gateway", "$ sh verify.sh 9\n" + SharedPort);
        jobs = Before(jobs, "## Replace a token", "$ sh verify.sh 11\n$ ssh app1 pidof konsul-proxy >before\n\n");
        jobs = Before(jobs, "## Add a datacenter", "$ sh verify.sh 11\n$ ssh app1 pidof konsul-proxy | cmp before\n\n");
        jobs = Before(jobs, "### Without a route", "$ sh verify.sh 11\n\n");
        jobs = Before(jobs, "## Rotate", "$ sh verify.sh 12\n\n");

        await machines.Workstation.RunAsync(Apps + firstDay + Preparation + jobs + Reboot, atLeast: 80, ShownOutput.AssertWhole);
    }

    private static string Before(string page, string heading, string commands) =>
        page.Insert(page.IndexOf(heading, StringComparison.Ordinal), commands);

    [GeneratedRegex(@"The old token.* is ([0-9a-f-]{36})\.")]
    private static partial Regex OldToken();
}
