using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Intention;

/// <summary>An existing intention keeps its description and labels. Without --replace it changes only from allow to deny.</summary>
internal static class IntentionCreateCommand
{
    private static readonly Option<bool> Allow = new("--allow") { Description = "Allow connections from the source to the destination" };
    private static readonly Option<bool> Deny = new("--deny") { Description = "Deny connections from the source to the destination" };
    private static readonly Option<bool> Replace = new("--replace") { Description = "Replace an existing deny or existing permissions" };

    private static readonly Option<string?> Description = new("--description")
    {
        Description = "Human-readable description",
        HelpName = "TEXT",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("create", "Create an intention")
        {
            IntentionCommands.Source, IntentionCommands.Destination, Allow, Deny, Replace, Description,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        if (run.Value(Allow) == run.Value(Deny))
        {
            throw new CliException(CliExit.Usage, "specify exactly one of --allow or --deny");
        }

        var (source, destination) = (run.Required(IntentionCommands.Source), run.Required(IntentionCommands.Destination));
        var action = run.Value(Allow) ? "allow" : "deny";
        var path = $"/v1/connect/intentions/exact?{ApiPath.Pair(source, destination)}";
        var before = await run.Api.GetAsync(path, run.Cancellation);
        var existing = before.IsFound ? before.Object() : [];
        if (!run.Value(Replace) && RestrictionLost(existing, action) is { } restriction)
        {
            throw new CliException(CliExit.Failed, $"the intention {source} => {destination} {restriction}");
        }

        var body = new JsonObject { ["SourceType"] = "consul", ["Action"] = action };
        if ((run.Value(Description) ?? existing.Text("Description")) is { Length: > 0 } description)
        {
            body["Description"] = description;
        }

        if (existing["Meta"] is { } labels)
        {
            body["Meta"] = labels.DeepClone();
        }

        await run.Api.PutAsync(run.Value(Replace) ? $"{path}&replace" : path, body, run.Cancellation);
        return new CommandResult
        {
            Data = new JsonObject { ["SourceName"] = source, ["DestinationName"] = destination, ["Action"] = action },
            Names = [$"{source} {destination}"],
            Message = $"Created: {source} => {destination} ({action}).",
        };
    }

    private static string? RestrictionLost(JsonObject existing, string action)
    {
        if (existing["Permissions"] is JsonArray { Count: > 0 })
        {
            return "has permissions; pass --replace to replace it";
        }

        return action == "allow" && existing.Text("Action") == "deny"
            ? "is a deny; delete it to restore what applied before it, or pass --replace to allow the source, which also frees it from "
                + "any JWT that a wildcard entry requires"
            : null;
    }
}
