using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Federation;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The checks of the control plane. They need operator:read.</summary>
internal sealed class ClusterChecks(MeshFacts facts)
{
    /// <summary>Null below 5 s. Certificates are backdated by at most 30 s, so more skew makes new ones invalid for a while.</summary>
    public static Finding? Skew(string who, TimeSpan skew, string reference) => skew.Duration() < TimeSpan.FromSeconds(5) ? null : new(
        skew.Duration() >= Mesh.Ca.CertificateAuthority.MaxBackdate ? Outcome.Error : Outcome.Warning,
        $"The clock of {who} is {Finding.Round(skew)} {(skew > TimeSpan.Zero ? "ahead of" : "behind")} {reference}.",
        "Synchronize the clocks with NTP: new certificates are rejected as not yet valid at 30s of skew.");

    /// <param name="health">Null if no leader confirms a read.</param>
    public IEnumerable<Finding> Quorum(ClusterHealth? health)
    {
        var silent = facts.Servers.Where(s => s.Status is null).ToList();
        if (health is null)
        {
            var hasMajority = 2 * silent.Count < facts.Servers.Count;
            var fix = hasMajority
                ? "A majority is running, so look at their disks and at the network between them (and at etcd, with `--log etcd`)."
                : "Start a majority of the servers (and etcd, with `--log etcd`). "
                    + "If they are lost, run `konsul-server recover --data-dir DIR`.";
            yield return Finding.Error(
                "There is no leader, so nothing can be changed; proxies keep their last configuration."
                + (silent.Count > 0 ? $" Not responding: {Finding.List(silent.Select(s => s.Name))}." : ""),
                fix).About(facts.Datacenter);
            yield break;
        }

        foreach (var server in health.Servers.Where(s => !s.IsHealthy))
        {
            var (problem, fix) = facts.Servers.FirstOrDefault(report => report.Id == server.Id) switch
            {
                { } report when StorageFindings.Explains(report) =>
                    ("cannot keep its log", "Repair what the check of the servers' storage names."),
                { Status: not null } =>
                    ("is running but behind the leader", "If it does not catch up, look at its load and at its network to the leader."),
                _ => ("is unreachable or behind the leader", $"Start it, or remove it with `konsulctl raft remove-peer --id {server.Id}`."),
            };
            yield return Finding.Warning($"The server {problem}. The cluster tolerates {health.FailureTolerance} more failures.", fix)
                .About(server.Name);
        }

        foreach (var report in silent.Where(report => health.Servers.Any(s => s.Id == report.Id && s.IsHealthy)))
        {
            yield return Finding.Warning(
                "The server is healthy but did not report, so its clock and its proxies are not checked.",
                "Check the network between the servers.").About(report.Name);
        }

        foreach (var finding in SharedNames(health))
            yield return finding;
    }

    /// <summary>A replaced server shares its name with its successor for a while, but is not healthy then.</summary>
    private static IEnumerable<Finding> SharedNames(ClusterHealth health) =>
        from server in health.Servers
        where server.IsHealthy && server.Name.Length > 0
        group server.Address by server.Name into namesakes
        where namesakes.Count() > 1
        select Finding.Warning(
            $"The servers at {Finding.List(namesakes)} have the same name, so they do not exchange their traffic reports.",
            "Give each its own host name or `--node-id`, and restart them one at a time.").About(namesakes.Key);

    public IEnumerable<Finding> Storage() =>
        from server in facts.Servers
        where server.Status?.Storage is not null
        from finding in new StorageFindings(server.Status!.Storage).All()
        select finding.About(server.Name);

    public IEnumerable<Finding> Load() =>
        from server in facts.Servers
        where server.Status is { ShedsLoad: true }
        select Finding.Warning(
            "The server was short of CPU in the last minute, so it delayed or refused reads, TLS handshakes or new proxies.",
            "Give it more CPU, or slow down the busiest client, which its log names.").About(server.Name);

    public IEnumerable<Finding> Versions()
    {
        var versions = facts.View.Cluster.Servers.Where(s => s.Version.Length > 0).GroupBy(s => s.Version)
            .Select(g => $"{g.Key} ({Finding.List(g.Select(s => s.Name))})").ToList();
        var lacking = AnnouncedFeatures.Members(facts.View).Select(server => Shortfall(server)?.About(server.Name)).OfType<Finding>();
        var fix = facts.View.Cluster.Servers.Any(s => SupportedVersions.IsOutdated(s.Version))
            ? "No rolling upgrade leads from one to the other. A newer server that only waits can return to the older version."
            : "Finish the rolling upgrade.";
        return versions.Count < 2 ? lacking :
        [
            .. lacking,
            Finding.Warning($"The servers run different versions: {string.Join(", ", versions)}.", fix).About(facts.Datacenter),
        ];
    }

    public IEnumerable<Finding> Clocks() =>
        facts.Servers.Select(s => Skew(s.Name, s.ClockSkew, facts.Servers[0].Name)?.About(s.Name)).OfType<Finding>();

    public IEnumerable<Finding> Authority(CaSettings settings)
    {
        if (facts.View.Ca is not { } ca)
        {
            yield return Finding.Error("The CA is not initialized.", "The leader's log says why; it needs a quorum.").About("CA");
            yield break;
        }

        var root = new RotationStatusReader().Read(ca, facts.Now).Active;
        var policy = settings.With(ca.Config).PolicyFor(ca.Active);

        if (IssuerHealth.Read(facts.View) is { } issuer)
        {
            foreach (var finding in new IssuerFindings(issuer, facts.Now).All())
                yield return finding.About("CA");
        }
        else if (facts.Now >= (root.IsIntermediate ? policy.WarnAt(root) : policy.RenewAt(root) + (2 * policy.PublishWait)))
        {
            // The servers replace a root of their own. Only an operator can replace an intermediate.
            yield return new Finding(
                facts.Now >= root.NotAfter ? Outcome.Error : Outcome.Warning,
                $"The active CA certificate {(facts.Now >= root.NotAfter ? "expired" : "expires")} at {root.NotAfter:u}.",
                root.IsIntermediate
                    ? "Import a new intermediate with `konsulctl ca import`."
                    : "`konsulctl ca status` shows what a rotation is waiting for; `konsulctl ca rotate` starts one.").About("CA");
        }

        foreach (var server in facts.Servers.Where(s => s.Status is { } own && own.CertificateExpiryMs <= own.NowMs))
        {
            yield return Finding.Error(
                "The server has no valid certificate, so proxies cannot connect to it.",
                "Its log says why. It may still be starting, or lack the others' `--ca-kek-file`.").About(server.Name);
        }
    }

    public IEnumerable<Finding> Datacenters(DatacenterLinks links)
    {
        foreach (var name in links.Features.Datacenters)
        {
            if (links.Statuses.OutdatedVersion(name) is { } version)
            {
                var message = $"The datacenter runs {version}, so no config entries or ACLs may be replicated to it.";
                yield return Finding.Error(message, SupportedVersions.Advice).About(name);
                continue;
            }

            if (links.Features.Of(name) is not { } features || ServerFeatures.Current.Except(features).ToList() is not [_, ..] missing)
                continue;
            var isStalled = missing.Exists(feature => ReplicatedRecords.Use(facts.View, feature));
            yield return new Finding(
                isStalled ? Outcome.Error : Outcome.Warning,
                $"The datacenter lacks these features: {string.Join(", ", missing)}."
                + (isStalled ? " It cannot replicate the config entries and ACLs, which use them." : ""),
                "Upgrade its servers.").About(name);
        }

        foreach (var datacenter in links.Directory.Others.Where(d => !d.IsReachable))
        {
            yield return Finding.Error(
                $"No server responds at {Finding.List(datacenter.Servers)}.",
                $"Start its servers and mesh gateways, or run `konsulctl datacenter remove {datacenter.Name}`.").About(datacenter.Name);
        }

        if (links.PrimaryName is { } primary && links.Directory.Find(primary) is null)
            yield return Finding.Error("The primary datacenter has not been found.", "Correct `--retry-join-wan`.").About(primary);
        if (links.Replication.Lag is { } lag && lag > links.Replication.Config.LagLimit)
        {
            yield return Finding.Warning(
                $"Replication from the primary is {Finding.Round(lag)} behind.",
                "The leader's log says why. If the primary is lost, run `konsulctl datacenter failover --from PRIMARY --to SECONDARY`.")
                .About(links.Role.Own);
        }
    }

    private Finding? Shortfall(ServerMember server)
    {
        if (SupportedVersions.IsOutdated(server.Version))
        {
            return Finding.Error(
                $"The server last ran {server.Version}, which the other servers refuse.",
                $"{SupportedVersions.Advice} If it is lost, remove it with `konsulctl raft remove-peer --id {server.Id}`.");
        }

        var missing = string.Join(", ", ServerFeatures.Current.Except(AnnouncedFeatures.Of(facts.View, server)));
        return missing.Length > 0 ? Finding.Warning($"The server holds back these features: {missing}.", "Upgrade and restart it.") : null;
    }
}
