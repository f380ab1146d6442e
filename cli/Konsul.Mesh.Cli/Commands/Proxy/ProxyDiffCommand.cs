using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Proxy;

/// <summary>Compares a proxy's resource versions with those that the servers expect.</summary>
internal static class ProxyDiffCommand
{
    private static readonly Argument<string> Proxy = new("proxy") { Description = "Proxy ID (see proxy status)" };
    private static readonly Option<string?> Node = new("--node")
    {
        Description = "Node of the proxy, if its ID is not unique",
        HelpName = "NAME",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("diff", "Compare a proxy's active configuration with the servers'; exit 1 if they differ")
        {
            Proxy, Node, ConfigDumpClient.AdminAddress,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var dump = await ConfigDumpClient.GetAsync(run);
        var sent = await SentAsync(run, dump);
        var held = dump.Member("discovery").Items("types").ToArray();
        var types = sent.Resources.Select(type => Compare(type, held.FirstOrDefault(h => h.Text("type") == type.Type))).ToList();
        var inSync = types.TrueForAll(type => type.Differences.Count == 0);
        return new CommandResult
        {
            Code = inSync ? CliExit.Ok : CliExit.Failed,
            Data = new JsonObject
            {
                ["ProxyID"] = sent.ProxyId,
                ["Node"] = sent.Node,
                ["Service"] = sent.Service,
                ["InSync"] = inSync,
                ["Resources"] = new JsonArray([.. types.Select(type => type.ToJson())]),
            },
            Table = TableView.Of(["TYPE", "STATUS", "NAME", "PROXY", "SERVER", "LAST REJECTION"], types.SelectMany(Rows)),
            Names = [.. types.SelectMany(type => type.Differences.Select(difference => $"{type.Type}/{difference.Name}"))],
        };
    }

    /// <summary>The servers' side. A stream that broke may be listed beside the one that followed it, so this takes the newest.</summary>
    private static async Task<ProxyConnection> SentAsync(Invocation run, JsonObject dump)
    {
        var id = run.Required(Proxy);
        if (id.Length == 0)
            throw new CliException(CliExit.Usage, "the proxy ID must not be empty");
        var node = run.Value(Node);
        var response = await run.Api.GetAsync($"{ProxyRoutes.List.Path}?proxy={Uri.EscapeDataString(id)}", run.Cancellation);
        var streams = response.Read(MeshJson.Default.IReadOnlyListProxyConnection)
            .Where(stream => node is null || stream.Node == node)
            .OrderBy(stream => stream.ConnectedSince)
            .ToList();
        if (streams.Count == 0)
        {
            var error = TableView.Printable(dump.Member("discovery").Text("lastError"));
            throw new CliException(
                CliExit.Failed,
                $"proxy \"{id}\" is not connected, or the token cannot read it{(error.Length > 0 ? $"; the proxy reports: {error}" : "")}");
        }

        var newest = streams[^1];
        if (streams.Exists(stream => stream.Node != newest.Node))
            throw new CliException(CliExit.Usage, $"proxy \"{id}\" exists on several nodes; specify --node");

        var service = dump.Text("service");
        if (service.Length > 0 && service != newest.Service)
        {
            throw new CliException(
                CliExit.Usage,
                $"the proxy at {run.Value(ConfigDumpClient.AdminAddress)} belongs to service \"{TableView.Printable(service)}\","
                + $" not to proxy \"{id}\"; check --admin-addr");
        }

        return newest;
    }

    /// <param name="held">The same type in the proxy's dump; null if the proxy has none.</param>
    private static TypeComparison Compare(ResourceSync sent, JsonNode? held)
    {
        var atServer = sent.Versions ?? new Dictionary<string, string>();
        var atProxy = (held.Member("versions") as JsonObject ?? []).ToDictionary(pair => pair.Key, pair => JsonReading.Text(pair.Value));
        var differences = atServer.Keys.Union(atProxy.Keys).Order(StringComparer.Ordinal)
            .Select(name => new Difference(name, atProxy.GetValueOrDefault(name, ""), atServer.GetValueOrDefault(name, "")))
            .Where(difference => difference.Proxy != difference.Server);
        return new TypeComparison(sent.Type, held.Text("lastRefusal"), [.. differences]);
    }

    private static IEnumerable<string[]> Rows(TypeComparison type)
    {
        if (type.Differences.Count == 0)
            yield return [type.Type, "SYNCED", "-", "-", "-", type.LastRejection];
        foreach (var resource in type.Differences)
            yield return [type.Type, resource.Status, resource.Name, Shown(resource.Proxy), Shown(resource.Server), type.LastRejection];
    }

    private static string Shown(string version) => version.Length > 0 ? version : "-";

    private sealed record TypeComparison(string Type, string LastRejection, List<Difference> Differences)
    {
        public JsonObject ToJson() => new()
        {
            [nameof(Type)] = Type,
            [nameof(LastRejection)] = LastRejection,
            [nameof(Differences)] = new JsonArray([.. Differences.Select(difference => difference.ToJson())]),
        };
    }

    /// <summary>The two versions of a resource. A side that lacks the resource has an empty one.</summary>
    private sealed record Difference(string Name, string Proxy, string Server)
    {
        public string Status => (Proxy, Server) switch
        {
            ("", _) => "MISSING",
            (_, "") => "EXTRA",
            _ => "DIFFERS",
        };

        public JsonObject ToJson() => new()
        {
            [nameof(Name)] = Name,
            [nameof(Status)] = Status,
            [nameof(Proxy)] = Proxy,
            [nameof(Server)] = Server,
        };
    }
}
