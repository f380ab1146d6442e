using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Session;

internal static class SessionCreateCommand
{
    private static readonly Option<string?> SessionName = new("--name") { Description = "Human-readable name", HelpName = "NAME" };
    private static readonly Option<string?> Node = new("--node")
    {
        Description = "Node to associate with the session [default: the server's node]",
        HelpName = "NODE",
    };
    private static readonly Option<string?> Ttl = new("--ttl")
    {
        Description = "Invalidate the session unless renewed within this time, 10s to 24h [default: no TTL]",
        HelpName = "DURATION",
    };
    private static readonly Option<string?> LockDelay = new("--lock-delay")
    {
        Description = "How long its locks stay unavailable after invalidation [default: 15s]",
        HelpName = "DURATION",
    };

    private static readonly Option<string?> Behavior = new("--behavior")
    {
        Description = "Action on locked keys after invalidation: release or delete [default: release]",
        HelpName = "BEHAVIOR",
    };
    private static readonly Option<string[]> Checks = new("--check")
    {
        Description = "Node check that invalidates the session when critical (repeatable) [default: serfHealth]",
        HelpName = "ID",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("create", "Create a session and print its ID") { SessionName, Node, Ttl, LockDelay, Behavior, Checks }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var body = new JsonObject();
        foreach (var (field, value) in new[]
        {
            ("Name", run.Value(SessionName)), ("Node", run.Value(Node)), ("TTL", run.Value(Ttl)), ("LockDelay", run.Value(LockDelay)), ("Behavior", run.Value(Behavior)),
        })
        {
            if (value is not null)
            {
                body[field] = value;
            }
        }

        if (run.Value(Checks) is { Length: > 0 } checks)
        {
            body["NodeChecks"] = new JsonArray([.. checks.Select(c => JsonValue.Create(c))]);
        }

        var response = (await run.Api.PutAsync("/v1/session/create", body, run.Cancellation)).Object();
        var id = response.Text("ID");
        return new CommandResult { Data = response, Raw = System.Text.Encoding.UTF8.GetBytes(id + "\n"), Names = [id] };
    }
}
