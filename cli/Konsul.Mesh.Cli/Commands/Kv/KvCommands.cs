using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;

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

    /// <summary>An empty key would address the whole store.</summary>
    internal static string KeyOf(Invocation run) => ApiPath.TypedKey(run.Required(Key)) is { Length: > 0 } key
        ? key
        : throw new CliException(CliExit.Usage, "the key must not be empty");
}
