using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Secret;

internal static class SecretDeleteCommands
{
    private static readonly Option<string[]> Versions = new("--version")
    {
        Description = "Versions, separated by commas; may be repeated",
        HelpName = "N",
    };

    private static readonly Option<bool> All = new("--all") { Description = "Destroy every version and the secret's history" };

    public static Command Delete(CliEnvironment environment) =>
        new Command("delete", "Hide the current version of a secret, or those in --version, until undelete")
        {
            SecretCommands.SecretPath, Versions,
        }.Runs(environment, run => VersionsOf(run) is [_, ..] versions
            ? ChangeAsync(run, "delete", "Deleted", versions)
            : RemoveAsync(run, "data", "Deleted", "the current version"));

    public static Command Undelete(CliEnvironment environment) =>
        new Command("undelete", "Restore the deleted versions in --version") { SecretCommands.SecretPath, Versions }
            .Runs(environment, run => VersionsOf(run) is [_, ..] versions
                ? ChangeAsync(run, "undelete", "Restored", versions)
                : throw new CliException(CliExit.Usage, "--version is required; see secret history"));

    public static Command Destroy(CliEnvironment environment) =>
        new Command("destroy", "Permanently erase versions of a secret") { SecretCommands.SecretPath, Versions, All }
            .Runs(environment, run => (VersionsOf(run), run.Value(All)) switch
            {
                ([], true) => RemoveAsync(run, "metadata", "Destroyed", "all versions"),
                ([_, ..] versions, false) => ChangeAsync(run, "destroy", "Destroyed", versions),
                _ => throw new CliException(CliExit.Usage, "specify exactly one of --version or --all"),
            });

    private static int[] VersionsOf(Invocation run) =>
    [
        .. (run.Value(Versions) ?? []).SelectMany(list => list.Split(',', StringSplitOptions.TrimEntries))
            .Select(text => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var version) && version > 0
                ? version
                : throw new CliException(CliExit.Usage, $"--version must be a positive integer, got \"{text}\"")),
    ];

    private static async Task<CommandResult> ChangeAsync(Invocation run, string section, string verb, int[] versions)
    {
        var path = SecretCommands.PathOf(run);
        var known = await ReadVersionsAsync(run, path);
        foreach (var version in known is null ? [] : versions)
        {
            var state = known.Member(version.ToString(CultureInfo.InvariantCulture));
            if (state is null || (section == "undelete" && state.IsTrue("destroyed")))
            {
                var cause = state is null ? "not found" : "is destroyed";
                throw new CliException(CliExit.Failed, $"version {version} of secret \"{path}\" {cause}");
            }
        }

        var body = new JsonObject { ["versions"] = new JsonArray([.. versions.Select(version => (JsonNode)version)]) };
        await run.Api.PutAsync(SecretCommands.Target(section, path), body, run.Cancellation).UnwrapErrorsAsync();
        return ResultOf(path, verb, $"version{(versions.Length > 1 ? "s" : "")} {string.Join(", ", versions)}");
    }

    private static async Task<CommandResult> RemoveAsync(Invocation run, string section, string verb, string what)
    {
        var path = SecretCommands.PathOf(run);
        await ReadVersionsAsync(run, path);
        await run.Api.DeleteAsync(SecretCommands.Target(section, path), run.Cancellation).UnwrapErrorsAsync();
        return ResultOf(path, verb, what);
    }

    /// <summary>Vault's API reports success for a missing secret or version, so a typo would look like an erased secret.</summary>
    /// <returns>Null if the token may not read them.</returns>
    private static async Task<JsonNode?> ReadVersionsAsync(Invocation run, string path)
    {
        try
        {
            var response = await run.Api.GetAsync(SecretCommands.Target("metadata", path), run.Cancellation).UnwrapErrorsAsync();
            return response.Object()["data"].Member("versions") ?? throw SecretCommands.NotFound(path);
        }
        catch (CliException e) when (e.Code == CliExit.PermissionDenied)
        {
            return null;
        }
    }

    private static CommandResult ResultOf(string path, string verb, string what) =>
        new() { Data = new JsonObject { ["Path"] = path, [verb] = true }, Names = [path], Message = $"{verb} {what} of {path}." };
}
