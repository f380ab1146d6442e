using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Kv;

internal static class KvCommands
{
    internal static readonly Argument<string> Key = new("key") { Description = "Key, such as config/api/db_url" };

    public static Command Create(CliEnvironment environment) => new("kv", "Read and write the key/value store")
    {
        GlobalOptions.PrimaryDatacenter,
        KvGetCommand.Create(environment),
        KvSetCommand.Create(environment),
        KvDeleteCommand.Create(environment),
        KvListCommand.Create(environment),
        KvVersionsCommand.Create(environment),
        KvRollbackCommand.Create(environment),
        KvPurgeCommand.Create(environment),
        KvWatchCommand.Create(environment),
        KvExportCommand.Create(environment),
        KvImportCommand.Create(environment),
        KvApplyCommand.Create(environment),
    };

    internal static byte[] ValueOf(JsonNode? pair)
    {
        try
        {
            return Convert.FromBase64String(pair.Text("Value"));
        }
        catch (FormatException)
        {
            throw new CliException(CliExit.Failed, "the response contains a value that is not valid base64");
        }
    }

    /// <summary>The start of the keys in a folder that a user has named: empty, or with one slash at its end.</summary>
    internal static string FolderOf(string? name) => name?.Trim('/') is { Length: > 0 } folder ? folder + "/" : "";

    /// <summary>The keys under a prefix, with their values.</summary>
    /// <param name="needsAll">The action that fails if the token may not read all of them; null if none does.</param>
    internal static async Task<JsonArray> ReadTreeAsync(Invocation run, string prefix, string? needsAll)
    {
        var response = await run.Api.GetAsync(TreePath(prefix), run.Cancellation);
        RequireAll(response, prefix, needsAll);
        return IsEmptyTree(response) ? [] : RequireStore(response).Array();
    }

    internal static string TreePath(string prefix) => $"/v1/kv/{ApiPath.Key(prefix)}?recurse";

    /// <summary>The store itself says that there are no keys with a 404 that has no body.</summary>
    internal static bool IsEmptyTree(ApiResponse response) => response is { IsFound: false, Text: "" };

    /// <param name="needsAll">The action that fails if the token may not read every key; null if none does.</param>
    internal static void RequireAll(ApiResponse response, string prefix, string? needsAll)
    {
        if (needsAll is not null && response.IsFiltered)
        {
            var where = prefix.Length > 0 ? $" under \"{TableView.Printable(prefix)}\"" : "";
            throw new CliException(CliExit.PermissionDenied, $"cannot {needsAll}: the token may not read every key{where}");
        }
    }

    /// <summary>Turns the 404 of something that is no server, such as a proxy's admin port, into an error.</summary>
    internal static ApiResponse RequireStore(ApiResponse response) => response.IsFound
        ? response
        : throw new CliException(CliExit.Failed, "the server has no key/value store; check that --address points to the HTTP API");

    /// <summary>An empty key would address the whole store.</summary>
    internal static string KeyOf(Invocation run) => ApiPath.TypedKey(run.Required(Key)) is { Length: > 0 } key
        ? key
        : throw new CliException(CliExit.Usage, "the key must not be empty");
}
