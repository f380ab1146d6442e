using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>Runs before anything is written: verifies both ends, and reports what a migration does not carry over.</summary>
internal sealed class ClusterChecks(Migration migration, Settings source)
{
    private const string Self = "/v1/agent/self";
    private const string PolicyHeader = "X-Consul-Default-ACL-Policy";

    /// <summary>No intention names these services, so the result is the default, or that of a <c>* => *</c> intention.</summary>
    private const string DefaultIntention = "/v1/connect/intentions/check?source=konsulctl-migrate-a&destination=konsulctl-migrate-b";

    /// <summary>The first Consul that marks filtered listings, and only for requests with a token.</summary>
    private static readonly Version MarksFiltering = new(1, 11);

    private MigrationReport Report => migration.Report;

    public async Task RunAsync(string[] parts)
    {
        var (target, _) = await migration.GetAsync(migration.Target, Self);
        var targetSelf = target is { IsFound: true } ? target.Json() : null;
        if (source.Addresses[0] == migration.TargetAddress || targetSelf.Member("Stats").Member("serf_lan") is not null)
        {
            throw new CliException(
                CliExit.Usage, $"the target {migration.TargetAddress.Authority} is Consul; set --address to a konsul-server");
        }

        await RequireApiAsync(migration.Source, $"--from {source.Addresses[0].Authority}");
        await RequireApiAsync(migration.Target, $"--address {migration.TargetAddress.Authority}");
        var (consul, _) = await migration.GetAsync(migration.Source, Self);
        var self = consul is { IsFound: true } ? consul.Json() : null;
        var hasAcls = await CheckTokenAsync(self.Member("Config").Text("Version"), parts.Any(p => p != "acl"));
        var policy = consul?.Header(PolicyHeader) ?? self.Member("DebugConfig").Text("ACLDefaultPolicy");
        var intentionPolicy = self.Member("DebugConfig").Text("DefaultIntentionPolicy");
        migration.DeniesByDefault = intentionPolicy.Length > 0 ? intentionPolicy == "deny" : hasAcls && policy == "deny";
        if (hasAcls && policy.Length > 0 && target?.Header(PolicyHeader) is { } targetPolicy && targetPolicy != policy)
        {
            Report.Warn($"Consul's default ACL policy is {policy} and the target's is {targetPolicy}; "
                + "see konsul-server's --acl-enabled and --acl-default-policy");
        }

        var (from, to) = (source.Datacenter ?? self.Member("Config").Text("Datacenter"), targetSelf.Member("Config").Text("Datacenter"));
        if (from.Length > 0 && to.Length > 0 && from != to)
        {
            Report.Warn($"Consul's datacenter is {from} and the target's is {to}; ACLs and config entries that name {from} keep that name");
        }

        if (parts.Contains("intentions"))
        {
            await CompareDefaultIntentionAsync();
        }

        await ReportOtherDataAsync(parts.Contains("kv") || parts.Contains("acl"));
    }

    /// <summary>An empty listing is a 404, so without this any web server would pass for an empty cluster.</summary>
    private async Task RequireApiAsync(HttpApi api, string what)
    {
        var (response, refusal) = await migration.GetAsync(api, "/v1/status/leader");
        if (response is not { IsFound: true, Text: ['"', .., '"'] })
        {
            var reason = refusal?.Message ?? "unexpected response to /v1/status/leader";
            throw new CliException(CliExit.Failed, $"{what} does not respond like Consul's HTTP API: {reason}");
        }
    }

    /// <returns>Whether the source has ACLs enabled.</returns>
    private async Task<bool> CheckTokenAsync(string version, bool readsFilteredLists)
    {
        var (response, refusal) = await migration.GetAsync(migration.Source, "/v1/acl/token/self");
        if (response is { IsFound: false } || refusal?.Error.Code == ApiErrorCode.AclDisabled)
        {
            return false;
        }

        if (refusal is not null && source.Token is not null)
        {
            throw new CliException(CliExit.PermissionDenied, $"Consul refused the source token: {refusal.Message}");
        }

        // Any other policy might contain a deny rule.
        var token = response?.Json();
        var readsAll = token.Items("Policies").Any() && token.Items("Policies").All(AclRecords.IsBuiltIn) && !token.Items("Roles").Any();
        var marks = source.Token is not null && Version.TryParse(version.Split('-', '+')[0], out var number) && number >= MarksFiltering;
        migration.MayFilterSilently = !readsAll && !marks;
        if (migration.MayFilterSilently && readsFilteredLists)
        {
            Report.Skip("(any)", "(hidden)", "ACLs may hide keys, config entries and intentions without Consul reporting it; "
                + "use a --from-token with only the global-management policy");
        }

        return true;
    }

    private async Task CompareDefaultIntentionAsync()
    {
        var intentions = await migration.ProbeAsync(migration.Source, "/v1/connect/intentions") as JsonArray ?? [];
        if (!intentions.Any(i => i.Text("SourceName") == "*" && i.Text("DestinationName") == "*")
            && await migration.ProbeAsync(migration.Source, DefaultIntention) is { } from
            && await migration.ProbeAsync(migration.Target, DefaultIntention) is { } to
            && from.IsTrue("Allowed") != to.IsTrue("Allowed"))
        {
            var (consul, policy) = from.IsTrue("Allowed") ? ("allows", "allow") : ("denies", "deny");
            Report.Warn($"Consul {consul} connections that match no intention and the target does not; "
                + $"start konsul-server with --default-intention-policy {policy}");
        }
    }

    private static IEnumerable<string> OtherThanDefault(JsonArray? all) =>
        (all ?? []).Select(n => n.Text("Name")).Where(n => n != "default");

    private async Task ReportOtherDataAsync(bool copiesKeysOrAcls)
    {
        var namespaces = await migration.ProbeAsync(migration.Source, "/v1/namespaces") as JsonArray;
        migration.HasNamespaces = namespaces is not null;
        foreach (var name in OtherThanDefault(copiesKeysOrAcls ? namespaces : null))
        {
            Report.Skip("namespace", name, "its keys and ACLs are not copied, only its config entries and intentions");
        }

        foreach (var name in OtherThanDefault(await migration.ProbeAsync(migration.Source, "/v1/partitions") as JsonArray))
        {
            Report.Skip("partition", name, "only the default partition is copied");
        }

        foreach (var (path, what) in ((string, string)[])[("/v1/query", "prepared queries"), ("/v1/peerings", "cluster peerings")])
        {
            if (await migration.ProbeAsync(migration.Source, path) is JsonArray { Count: > 0 })
            {
                Report.Warn($"Consul has {what}, which are not copied");
            }
        }
    }
}
