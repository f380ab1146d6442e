using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Secret;

/// <summary>The client of Vault's KV v2 API at /v1/secret.</summary>
internal static class SecretCommands
{
    internal static readonly Argument<string> SecretPath = new("path") { Description = "Secret path, such as services/default/web/db" };

    public static Command Create(CliEnvironment environment) => new("secret", "Read and write encrypted, versioned secrets")
    {
        SecretPutCommand.Create(environment),
        SecretReadCommands.Get(environment),
        SecretReadCommands.List(environment),
        SecretReadCommands.History(environment),
        SecretDeleteCommands.Delete(environment),
        SecretDeleteCommands.Undelete(environment),
        SecretDeleteCommands.Destroy(environment),
    };

    internal static string PathOf(Invocation run) => ApiPath.TypedKey(run.Required(SecretPath)) is { Length: > 0 } path
        ? path
        : throw new CliException(CliExit.Usage, "the path must not be empty");

    internal static string Target(string section, string path) => $"/v1/secret/{section}/{ApiPath.Key(path)}";

    internal static CliException NotFound(string path) => new(CliExit.Failed, $"secret \"{path}\" not found");

    /// <summary>Turns Vault's <c>{"errors":[…]}</c> into a plain message.</summary>
    internal static async Task<ApiResponse> UnwrapErrorsAsync(this Task<ApiResponse> request)
    {
        try
        {
            var response = await request;

            // The secrets API responds in JSON even for a missing secret.
            return response.IsFound || response.Text.StartsWith('{')
                ? response
                : throw new CliException(CliExit.Failed, "the server has no secrets API; check --address and the server's version");
        }
        catch (CliException e) when (ErrorsOf(e.Message) is { Length: > 0 } errors)
        {
            throw new CliException(e.Code, errors);
        }
    }

    private static string? ErrorsOf(string body)
    {
        try
        {
            return TableView.Printable(string.Join("; ", JsonNode.Parse(body).Items("errors").Select(JsonReading.Text)));
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
