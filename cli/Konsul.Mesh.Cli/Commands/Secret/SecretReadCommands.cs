using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Secret;

internal static class SecretReadCommands
{
    private static readonly Option<string?> Field = new("--field") { Description = "Print only this field's raw value", HelpName = "KEY" };
    private static readonly Option<string?> Version = new("--version")
    {
        Description = "Read an earlier version (see secret history)",
        HelpName = "N",
    };

    private static readonly Argument<string?> Folder = new("folder")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = "Folder, such as services/default [default: the top level]",
    };

    public static Command Get(CliEnvironment environment) =>
        new Command("get", "Print the fields of a secret; exit 1 if it does not exist") { SecretCommands.SecretPath, Field, Version }
            .Runs(environment, GetAsync);

    public static Command List(CliEnvironment environment) =>
        new Command("list", "List the secrets and subfolders of a folder") { Folder }.Runs(environment, ListAsync);

    public static Command History(CliEnvironment environment) =>
        new Command("history", "List the retained versions of a secret, newest first") { SecretCommands.SecretPath }
            .Called("versions").Runs(environment, HistoryAsync);

    private static async Task<CommandResult> GetAsync(Invocation run)
    {
        var path = SecretCommands.PathOf(run);
        var query = run.Number(Version) is { } version ? string.Create(CultureInfo.InvariantCulture, $"?version={version}") : "";
        var secret = await ReadAsync(run, SecretCommands.Target("data", path) + query);
        if (secret.Member("data") is not JsonObject fields)
        {
            throw secret.Member("metadata") is { } metadata
                ? new CliException(CliExit.Failed, $"version {metadata.Text("version")} of secret \"{path}\" is {StateOf(metadata)}")
                : query.Length > 0 ? new CliException(CliExit.Failed, $"version {run.Value(Version)} of secret \"{path}\" not found")
                : SecretCommands.NotFound(path);
        }

        if (run.Value(Field) is not { } key)
        {
            var rows = fields.OrderBy(f => f.Key, StringComparer.Ordinal).Select(f => new[] { f.Key, TextOf(f.Value) });
            return new CommandResult { Data = secret, Table = TableView.Of(["KEY", "VALUE"], rows), Names = [path] };
        }

        return fields.TryGetPropertyValue(key, out var value)
            ? new CommandResult { Data = value, Raw = Encoding.UTF8.GetBytes(TextOf(value)), Names = [path] }
            : throw new CliException(CliExit.Failed, $"secret \"{path}\" has no field \"{key}\"");
    }

    private static async Task<CommandResult> ListAsync(Invocation run)
    {
        var folder = ApiPath.TypedKey(run.Value(Folder)).TrimEnd('/') is { Length: > 0 } typed ? typed + "/" : "";
        var listing = await ReadAsync(run, SecretCommands.Target("metadata", folder) + "?list=true");
        string[] paths = [.. listing.Items("keys").Select(key => folder + JsonReading.Text(key)).Order(StringComparer.Ordinal)];
        return new CommandResult
        {
            Data = new JsonArray([.. paths.Select(path => (JsonNode)path)]),
            Table = TableView.Of(["PATH"], paths.Select(path => new[] { path })),
            Names = paths,
        };
    }

    private static async Task<CommandResult> HistoryAsync(Invocation run)
    {
        var path = SecretCommands.PathOf(run);
        var metadata = await ReadAsync(run, SecretCommands.Target("metadata", path)) ?? throw SecretCommands.NotFound(path);
        var versions = (metadata.Member("versions") as JsonObject ?? [])
            .OrderByDescending(v => v.Key.Length).ThenByDescending(v => v.Key, StringComparer.Ordinal).ToList();
        return new CommandResult
        {
            Data = metadata,
            Table = TableView.Of(["VERSION", "STATE", "CREATED"], versions.Select(v => new[]
            {
                v.Key, StateOf(v.Value) ?? (v.Key == metadata.Text("current_version") ? "current" : "past"), v.Value.Text("created_time"),
            })),
            Names = [.. versions.Select(v => v.Key)],
        };
    }

    /// <returns>The response's <c>data</c>, which a 404 for a deleted version has too.</returns>
    private static async Task<JsonNode?> ReadAsync(Invocation run, string target) =>
        (await run.Api.GetAsync(target, run.Cancellation).UnwrapErrorsAsync()).Object()["data"];

    private static string? StateOf(JsonNode? version) =>
        version.IsTrue("destroyed") ? "destroyed" : version.Text("deletion_time").Length > 0 ? "deleted" : null;

    private static string TextOf(JsonNode? value) =>
        value?.GetValueKind() == JsonValueKind.String ? value.GetValue<string>() : value?.ToJsonString() ?? "null";
}
