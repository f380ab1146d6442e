using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Datacenter;

internal static class DatacenterListCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("list", "List known datacenters: the local one first, then by round-trip time").Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var names = JsonNode.Parse((await run.Api.GetAsync("/v1/catalog/datacenters", run.Cancellation)).Body)?.AsArray().Select(n => n!.GetValue<string>()).ToArray() ?? [];
        return new CommandResult
        {
            Data = new JsonArray([.. names.Select(n => new JsonObject { ["Name"] = n })]),
            Table = TableView.Of(["NAME"], names.Select(n => new[] { n })),
            Names = [.. names],
        };
    }
}
