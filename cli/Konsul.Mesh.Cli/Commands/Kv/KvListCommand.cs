using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Kv;

internal static class KvListCommand
{
    private static readonly Argument<string?> Prefix = new("prefix")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = "Key prefix [default: all keys]",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("list", "List keys") { Prefix }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var prefix = ApiPath.TypedKey(run.Value(Prefix));
        var response = await run.Api.GetAsync($"/v1/kv/{ApiPath.Key(prefix)}?keys", run.Cancellation);
        var keys = response.IsFound ? response.Array().SortedBy(JsonReading.Text) : [];
        string[] names = [.. keys.Select(JsonReading.Text)];
        return new CommandResult { Data = keys, Table = TableView.Of(["KEY"], names.Select(n => new[] { n })), Names = names };
    }
}
