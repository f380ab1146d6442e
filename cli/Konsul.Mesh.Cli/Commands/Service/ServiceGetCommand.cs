using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Cli.Commands.Service;

/// <summary>The instances of a service. In JSON each has <c>address</c> and <c>port</c> in front, where scripts look, then the API's
/// entry.</summary>
internal static class ServiceGetCommand
{
    private static readonly Argument<string> Name = new("name") { Description = "Name of the service, or NAMESPACE/NAME" };
    private static readonly Option<bool> All = new("--all") { Description = "Include unhealthy instances" };
    private static readonly Option<bool> AllDatacenters = new("--all-datacenters")
    {
        Description = "List the instances of every datacenter: the local one first, then the nearest",
    };
    private static readonly Option<bool> PreferLocal = new("--prefer-local")
    {
        Description = "If there is no local instance, list those of the nearest datacenter that has one",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("get", "Show the healthy instances of a service; exit 1 if there are none")
        { Name, All, AllDatacenters, PreferLocal, ServiceListCommand.Peer }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var name = run.Required(Name);
        var span = run.Value(PreferLocal) ? "datacenters=nearest" : run.Value(AllDatacenters) ? "datacenters=all" : null;
        var isQualified = name.Contains('/', StringComparison.Ordinal) && QualifiedName.Check(name) is null;
        var bareName = isQualified ? QualifiedName.NameOf(name) : name;
        var ns = isQualified ? $"ns={QualifiedName.NamespaceOf(name)}" : null;
        string?[] parameters = [run.Value(All) ? null : "passing", span, ServiceListCommand.PeerQuery(run), ns];
        var query = string.Join('&', parameters.OfType<string>());
        var path = $"/v1/health/service/{ApiPath.Segment(bareName)}{(query.Length > 0 ? "?" : "")}{query}";
        var found = (await run.Api.GetAsync(path, run.Cancellation)).Array();
        JsonArray entries =
        [
            .. found.GroupBy(DatacenterOf).SelectMany(g => g.OrderBy(e => e.Member("Service").Text("ID"), StringComparer.Ordinal))
                .Select(e => e?.DeepClone()),
        ];
        string[] columns = ["ID", "ADDRESS", "PORT", "STATUS", "TAGS", "NODE+"];
        return new CommandResult
        {
            Code = entries.Count > 0 ? CliExit.Ok : CliExit.Failed,
            Data = new JsonArray([.. entries.OfType<JsonObject>().Select(WithAddress)]),
            Table = span is null
                ? TableView.Of(columns, entries.Select(Row))
                : TableView.Of(["DATACENTER", .. columns], entries.Select(string[] (e) => [DatacenterOf(e), .. Row(e)])),
            Names = [.. entries.Select(e => e.Member("Service").Text("ID"))],
            Message = entries.Count > 0 ? null : $"konsulctl: {(run.Value(All) ? "no" : "no healthy")} instances of {name}",
        };
    }

    private static string DatacenterOf(JsonNode? entry) => entry.Member("Node").Text("Datacenter");

    private static string[] Row(JsonNode? entry)
    {
        var service = entry.Member("Service");
        return
        [
            service.Text("ID"), AddressOf(entry), service.Text("Port"), StatusOf(entry), service.Text("Tags"), entry.Member("Node").Text("Node"),
        ];
    }

    private static JsonNode WithAddress(JsonObject entry)
    {
        var node = new JsonObject { ["address"] = AddressOf(entry), ["port"] = entry.Member("Service").Member("Port")?.DeepClone() ?? 0 };
        foreach (var (key, value) in entry)
        {
            node[key] = value?.DeepClone();
        }

        return node;
    }

    private static string AddressOf(JsonNode? entry) =>
        entry.Member("Service").Text("Address") is { Length: > 0 } own ? own : entry.Member("Node").Text("Address");

    /// <summary>The worst of its checks, as Consul counts, or "held" if only a guarded deployment makes it critical.</summary>
    private static string StatusOf(JsonNode? entry)
    {
        var critical = entry.Items("Checks").Where(check => check.Text("Status") == "critical").ToList();
        if (critical.Count > 0 && critical.TrueForAll(check => check.Text("Cause") == nameof(CheckCause.Held)))
        {
            return "held";
        }

        var statuses = entry.Items("Checks").Select(c => c.Text("Status")).ToHashSet(StringComparer.Ordinal);
        return statuses.Contains("critical") ? "critical" : statuses.Contains("warning") ? "warning" : "passing";
    }
}
