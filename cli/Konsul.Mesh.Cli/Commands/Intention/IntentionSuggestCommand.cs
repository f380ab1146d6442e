using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Commands.Config;
using Konsul.Mesh.Cli.Output;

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
        var path = $"/v1/mesh/intentions/suggest?ns={Uri.EscapeDataString(run.Settings.Namespace ?? "*")}{ObservedTraffic.WindowQuery(run)}"
            + (run.Value(Destination) is { } destination ? $"&destination={Uri.EscapeDataString(destination)}" : "")
            + (run.Value(L7) ? "&l7" : "")
            + (run.Value(Egress) ? $"&egress&gateway={Uri.EscapeDataString(run.Value(Gateway) ?? "")}" : "");
        var result = ObservedTraffic.Read(await run.Api.GetAsync(path, run.Cancellation));
        if (run.Value(Egress) && !result.IsTrue("Egress"))
            throw new CliException(CliExit.Failed, "this server runs an older version, which ignores --egress");
        var entries = result.Items("Entries").ToList();
        using var documents = new MemoryStream();
        foreach (var entry in entries)
        {
            documents.Write("---\n"u8);
            YamlText.Write(entry, documents);
        }

        return new CommandResult
        {
            Code = entries.Count > 0 ? CliExit.Ok : CliExit.Failed,
            Data = new JsonArray([.. entries.Select(e => e.DeepClone())]),
            Raw = documents.ToArray(),
            Names = [.. entries.Select(ConfigCommands.NameOf)],
            Message = ObservedTraffic.Summary(result,
            [
                .. result.Items("Skipped").Select(s => $"Skipped {s.Text("Source")} => {s.Text("Destination")}: {s.Text("Reason")}."),
                entries.Count > 0 ? $"Suggested {entries.Count} {(entries.Count == 1 ? "entry" : "entries")}." : "Nothing to suggest.",
            ]),
        };
    }
}
