using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Commands.Config;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.RateLimit;

/// <summary>The limits of all services, as written.</summary>
internal static class RateLimitListCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("list", "List the rate limits of all services").Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var entries = (await run.Api.GetAsync("/v1/config/rate-limit", run.Cancellation)).Array().SortedBy(ConfigCommands.NameOf);
        var limits = entries.SelectMany(e => e.Items("Limits").Select(l => (Service: ConfigCommands.NameOf(e), Limit: l))).ToList();
        return new CommandResult
        {
            Data = entries,
            Table = TableView.Of(["SERVICE", "LIMIT", "UNITS", "WINDOW", "BURST", "KEY", "MODE", "ON LIMIT+", "WITHOUT REDIS+"], limits.Select(l => Row(l.Service, l.Limit))),
            Names = [.. limits.Select(l => $"{l.Service}/{l.Limit.Text("Name")}")],
        };
    }

    private static string[] Row(string service, JsonNode? limit) =>
    [
        service, limit.Text("Name"), $"{limit.Text("Limit")} {Or(limit, "Unit", "requests")}", limit.Text("Window"), Or(limit, "Burst", limit.Text("Limit")),
        string.Join('+', limit.Items("Key").Select(k => k.ToString())), Or(limit, "Mode", "leased"), Or(limit, "OnLimit", "reject"), Or(limit, "OnBackendFailure", "local"),
    ];

    private static string Or(JsonNode? limit, string field, string otherwise) => limit.Text(field) is { Length: > 0 } text ? text : otherwise;
}
