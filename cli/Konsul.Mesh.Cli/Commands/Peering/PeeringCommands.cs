using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.Cli.Commands.Peering;

internal static class PeeringCommands
{
    private const int MaxTokenBytes = 1024 * 1024;

    private static readonly Argument<string?> Name =
        new("name") { Description = "This side's name for the peer", Arity = ArgumentArity.ZeroOrOne };
    private static readonly Option<string?> NameOption = new("--name") { Description = "The same, as an option", HelpName = "NAME" };
    private static readonly Option<string[]> Meta = new("--meta") { Description = "Metadata (repeatable)", HelpName = "KEY=VALUE" };

    private static readonly Option<string[]> Addresses = new("--server-external-addresses")
    {
        Description = "Where the peer reaches the servers, separated by commas [default: the mesh gateways]",
        HelpName = "HOST:PORT",
    };

    private static readonly Option<string> Token = new("--peering-token")
    {
        Description = "The token from the other side, @FILE, or - for standard input",
        HelpName = "TOKEN",
        Required = true,
    };

    public static Command Create(CliEnvironment environment) => new("peering", "Manage peerings with independent meshes")
    {
        new Command("generate-token", "Print a single-use token for the other side") { Name, NameOption, Meta, Addresses }
            .Runs(environment, GenerateAsync),
        new Command("establish", "Peer with the mesh that generated a token") { Name, NameOption, Token, Meta }
            .Runs(environment, EstablishAsync),
        new Command("list", "List peerings").Runs(environment, ListAsync),
        new Command("read", "Show a peering with its imports and exports") { Name, NameOption }.Runs(environment, ReadAsync),
        new Command("delete", "Delete a peering, drop its imports and close its connections") { Name, NameOption }
            .Runs(environment, DeleteAsync),
    };

    private static async Task<CommandResult> GenerateAsync(Invocation run)
    {
        var addresses = (run.Value(Addresses) ?? []).SelectMany(a => a.Split(',', StringSplitOptions.TrimEntries));
        var result = await PostAsync(run, "token", "ServerExternalAddresses", new JsonArray([.. addresses.Select(a => (JsonNode)a)]));
        var token = result.Text("PeeringToken");
        return new CommandResult { Data = result, Raw = Encoding.UTF8.GetBytes(token + "\n"), Names = [token] };
    }

    private static async Task<CommandResult> EstablishAsync(Invocation run)
    {
        var token = run.Value(Token)!;
        token = token is "-" or ['@', ..] ? Encoding.UTF8.GetString(run.ReadJson(token.TrimStart('@'), MaxTokenBytes)) : token;
        await PostAsync(run, "establish", "PeeringToken", token.Trim());
        return new CommandResult { Names = [NameOf(run)], Message = $"Established the peering with {NameOf(run)}." };
    }

    private static async Task<CommandResult> ListAsync(Invocation run)
    {
        var peerings = Found(await run.Api.GetAsync("/v1/peerings", run.Cancellation)).Array();
        var rows =
            from peering in peerings
            let status = peering.Member("StreamStatus")
            select new[]
            {
                peering.Text("Name"), peering.Text("State"), $"{status.Items("ImportedServices").Count()}",
                $"{status.Items("ExportedServices").Count()}", peering.Member("Remote").Text("TrustDomain"), status.Text("LastError"),
            };
        return new CommandResult
        {
            Data = peerings,
            Table = TableView.Of(["NAME", "STATE", "IMPORTED", "EXPORTED", "TRUST DOMAIN+", "ERROR"], rows),
            Names = [.. peerings.Select(peering => peering.Text("Name"))],
        };
    }

    private static async Task<CommandResult> ReadAsync(Invocation run)
    {
        var peering = Found(await run.Api.GetAsync(PathOf(run), run.Cancellation)).Object();
        var fields = peering.SelectMany(f => f.Key is "StreamStatus" or "Remote" ? f.Value!.AsObject().ToArray() : [f])
            .Where(f => f.Key != "PeerCAPems");
        return new CommandResult
        {
            Data = peering,
            Table = TableView.Of(["FIELD", "VALUE"], fields.Select(f => new[] { f.Key, JsonReading.Text(f.Value) })),
            Names = [NameOf(run)],
        };
    }

    private static async Task<CommandResult> DeleteAsync(Invocation run)
    {
        // The API deletes a missing peering without an error, which would hide a typo.
        Found(await run.Api.GetAsync(PathOf(run), run.Cancellation));
        await run.Api.DeleteAsync(PathOf(run), run.Cancellation);
        return new CommandResult { Names = [NameOf(run)], Message = $"Deleted the peering with {NameOf(run)}." };
    }

    private static async Task<JsonObject> PostAsync(Invocation run, string route, string field, JsonNode value)
    {
        var body = new JsonObject { ["PeerName"] = NameOf(run), [field] = value };
        foreach (var pair in run.Value(Meta) ?? [])
        {
            if (pair.Split('=', 2) is not [var key, var text])
                throw new CliException(CliExit.Usage, $"--meta must be KEY=VALUE, got \"{TableView.Printable(pair)}\"");
            (body["Meta"] ??= new JsonObject())[key] = text;
        }

        return Found(await run.Api.PostAsync($"/v1/peering/{route}", Encoding.UTF8.GetBytes(body.ToJsonString()), run.Cancellation))
            .Object();
    }

    private static string NameOf(Invocation run) => run.EitherRequired(NameOption, Name);

    private static string PathOf(Invocation run) => $"/v1/peering/{ApiPath.Segment(NameOf(run))}";

    private static ApiResponse Found(ApiResponse response) => response.IsFound ? response : throw new CliException(
        CliExit.Failed,
        response.Error.Code == ApiErrorCode.NotFound ? TableView.Printable(response.Text) : "this server has no peering");
}
