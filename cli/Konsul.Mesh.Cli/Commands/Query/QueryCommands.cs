using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Query;

internal static class QueryCommands
{
    private static readonly Argument<string> Query = new("query") { Description = "Query ID or name" };
    private static readonly Argument<string> Id = new("id") { Description = "Query ID" };
    private static readonly Argument<string> FileName = new("file")
    {
        Description = "JSON file with the query definition; - reads standard input",
    };
    private static readonly Option<string?> Limit = new("--limit")
    {
        Description = "Maximum number of instances to return",
        HelpName = "N",
    };

    public static Command Create(CliEnvironment environment) => new("query", "Manage and execute prepared queries")
    {
        new Command("list", "List prepared queries").Runs(environment, ListAsync),
        new Command("create", "Create a prepared query and print its ID") { FileName }.Runs(environment, CreateAsync),
        new Command("delete", "Delete a prepared query") { Id }.Runs(environment, DeleteAsync),
        new Command("execute", "Execute a prepared query; exit 1 if it returns no instances") { Query, Limit }
            .Runs(environment, ExecuteAsync),
        new Command("explain", "Show the query that a name resolves to, with its template rendered") { Query }
            .Runs(environment, ExplainAsync),
    };

    private static async Task<CommandResult> ListAsync(Invocation run)
    {
        var all = (await run.Api.GetAsync("/v1/query", run.Cancellation)).Array();
        return new CommandResult
        {
            Data = all,
            Table = TableView.Of(
                ["ID", "NAME", "SERVICE", "TEMPLATE"],
                all.Select(q => new[] { q.Text("ID"), q.Text("Name"), q.Member("Service").Text("Service"), q.Member("Template").Text("Type") })),
            Names = [.. all.Select(q => q.Text("ID"))],
        };
    }

    private static async Task<CommandResult> CreateAsync(Invocation run)
    {
        var body = run.ReadJson(run.Required(FileName), maxBytes: 16 << 20);
        var response = (await run.Api.PostAsync("/v1/query", body, run.Cancellation)).Object();
        var id = response.Text("ID");
        return new CommandResult { Data = response, Raw = System.Text.Encoding.UTF8.GetBytes(id + "\n"), Names = [id] };
    }

    private static async Task<CommandResult> DeleteAsync(Invocation run)
    {
        var id = run.Required(Id);
        await run.Api.DeleteAsync($"/v1/query/{ApiPath.Segment(id)}", run.Cancellation);
        return new CommandResult { Message = $"Deleted {id}." };
    }

    private static async Task<CommandResult> ExecuteAsync(Invocation run)
    {
        var name = run.Required(Query);
        var limit = run.Number(Limit) is { } n ? string.Create(CultureInfo.InvariantCulture, $"?limit={n}") : "";
        var response = Found(await run.Api.GetAsync($"/v1/query/{ApiPath.Segment(name)}/execute{limit}", run.Cancellation), name);
        var nodes = response.Items("Nodes").ToList();
        return new CommandResult
        {
            Code = nodes.Count > 0 ? CliExit.Ok : CliExit.Failed,
            Data = response,
            Table = TableView.Of(["NODE", "ID", "ADDRESS", "PORT"], nodes.Select(i => new[]
            {
                i.Member("Node").Text("Node"), i.Member("Service").Text("ID"),
                i.Member("Service").Text("Address") is { Length: > 0 } own ? own : i.Member("Node").Text("Address"), i.Member("Service").Text("Port"),
            })),
            Names = [.. nodes.Select(i => i.Member("Service").Text("ID"))],
        };
    }

    private static async Task<CommandResult> ExplainAsync(Invocation run)
    {
        var name = run.Required(Query);
        var response = Found(await run.Api.GetAsync($"/v1/query/{ApiPath.Segment(name)}/explain", run.Cancellation), name);
        using var yaml = new MemoryStream();
        YamlText.Write(response.Member("Query") ?? response, yaml);
        return new CommandResult { Data = response, Raw = yaml.ToArray(), Names = [response.Member("Query").Text("ID")] };
    }

    private static JsonObject Found(ApiResponse response, string name) =>
        response.IsFound ? response.Object() : throw new CliException(CliExit.Failed, $"no prepared query matches \"{name}\"");
}
