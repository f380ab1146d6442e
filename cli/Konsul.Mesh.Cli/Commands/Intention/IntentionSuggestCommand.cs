using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Commands.Config;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rehearsal;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Intention;

/// <summary>Standard output is a file of config entries in every format but <c>name</c>.</summary>
internal static class IntentionSuggestCommand
{
    private static readonly Argument<string?> Destination = new("destination")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = "[NAMESPACE/]SERVICE; by default all services of --namespace, or of the whole mesh without it",
    };

    private static readonly Option<bool> L7 = new("--l7") { Description = "Allow only the observed HTTP methods and paths" };

    private static readonly Option<bool> Egress = new("--egress")
    {
        Description = "Instead allow the observed passthrough traffic, with Destinations, their intentions and gateway links",
    };

    private static readonly Option<string?> Gateway = new("--gateway")
    {
        Description = "The terminating gateway for --egress; by default terminating-gateway",
        HelpName = "NAME",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("suggest", "Print the smallest set of intentions that allows the observed calls; exit 1 if there are none")
        {
            Destination, L7, Egress, Gateway, ObservedTraffic.Window,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        if (run.Value(Gateway) is not null && !run.Value(Egress)) throw new CliException(CliExit.Usage, "--gateway requires --egress");
        var response = ObservedTraffic.Found(await run.Api.GetAsync(RehearsalRoutes.Suggest.Path + Query(run), run.Cancellation));
        var suggestions = response.Read(MeshJson.Default.IntentionSuggestions);

        var entries = suggestions.Entries;
        using var documents = new MemoryStream();
        foreach (var entry in entries)
        {
            documents.Write("---\n"u8);
            YamlText.Write(entry, documents);
        }

        var skipped = suggestions.Skipped.Select(caller => $"Skipped {caller.Source} => {caller.Destination}: {caller.Reason}.");
        var conclusion = entries.Count switch
        {
            0 => "Nothing to suggest.",
            1 => "Suggested 1 entry.",
            _ => $"Suggested {entries.Count} entries.",
        };
        return new CommandResult
        {
            Code = entries.Count > 0 ? CliExit.Ok : CliExit.Failed,
            Data = new JsonArray([.. entries]),
            Raw = documents.ToArray(),
            Names = [.. entries.Select(ConfigCommands.NameOf)],
            Message = ObservedTraffic.Summary(suggestions.Window, suggestions.Notes, [.. skipped, conclusion]),
        };
    }

    private static string Query(Invocation run)
    {
        var query = $"?ns={Uri.EscapeDataString(run.Settings.Namespace ?? "*")}{ObservedTraffic.WindowQuery(run)}";
        if (run.Value(Destination) is { } destination)
            query += $"&destination={Uri.EscapeDataString(destination)}";
        if (run.Value(L7))
            query += "&l7";
        if (run.Value(Egress))
            query += $"&egress&gateway={Uri.EscapeDataString(run.Value(Gateway) ?? "")}";
        return query;
    }
}
