using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Kv;

internal static class KvDeleteCommand
{
    private static readonly Option<bool> Recurse = new("--recurse")
    {
        Description = "Delete a folder, as in app/, or all keys with a prefix, as in 'app*'",
    };
    private static readonly Option<string?> Cas = new("--cas")
    {
        Description = "Check-and-set: require this ModifyIndex",
        HelpName = "INDEX",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("delete", "Delete a key; succeeds if the key does not exist") { KvCommands.Key, Recurse, Cas }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var key = KvCommands.KeyOf(run);
        if (run.Value(Recurse) && run.Number(Cas) is not null)
        {
            throw new CliException(CliExit.Usage, "--cas cannot be combined with --recurse");
        }

        if (run.Value(Recurse))
        {
            var prefix = KvPrefix.Parse(key);
            await prefix.RequireUnambiguousAsync(run);
            key = prefix.Text;
        }

        var query = run.Value(Recurse) ? "?recurse" : run.Number(Cas) is { } index ? string.Create(CultureInfo.InvariantCulture, $"?cas={index}") : "";
        var deleted = (await run.Api.DeleteAsync($"/v1/kv/{ApiPath.Key(key)}{query}", run.Cancellation)).Text == "true";
        return new CommandResult
        {
            Code = deleted ? CliExit.Ok : CliExit.Failed,
            Data = new JsonObject { ["Key"] = key, ["Deleted"] = deleted },
            Names = [key],
            Message = deleted
                ? $"Deleted {key}{(run.Value(Recurse) ? "*" : "")}."
                : $"konsulctl: {key} was not deleted: its ModifyIndex does not match --cas",
        };
    }
}
