using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Kv;

internal static class KvPurgeCommand
{
    private static readonly Option<bool> Recurse = new("--recurse")
    {
        Description = "Purge a folder, as in app/, or all keys with a prefix, as in 'app*'",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("purge", "Forget the overwritten and deleted values of a key; its current value stays") { KvCommands.Key, Recurse }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var key = KvCommands.KeyOf(run);
        if (run.Value(Recurse))
        {
            // No listing shows the deleted keys that a prefix covers, so it must be explicit.
            var prefix = KvPrefix.Parse(key);
            key = prefix.IsExplicit ? prefix.Text : throw new CliException(CliExit.Usage, $"the prefix is ambiguous; {prefix.Advice}");
        }

        var query = run.Value(Recurse) ? "?purge&recurse" : "?purge";
        var response = (await run.Api.PostAsync($"/v1/kv/{ApiPath.Key(key)}{query}", run.Cancellation)).Found("kv purge");
        var subject = run.Value(Recurse) ? $"{key}*" : key;
        if (response.Text != "true")
        {
            var advice = run.Value(Recurse) ? "check the prefix and --namespace" : "check the key and --namespace, or add --recurse";
            throw new CliException(CliExit.Failed, $"nothing was purged, because {subject} has no past values; {advice}");
        }

        return new CommandResult
        {
            Data = new JsonObject { ["Key"] = key, ["Purged"] = true },
            Names = [key],
            Message = $"Purged the past values of {subject}.",
        };
    }
}
