using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>Replaces a folder's token by a clone. The old one stays valid, so that hosts can change over one at a time.</summary>
internal static class InitTokenCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("token", "Replace the token in the folder of a sidecar, a gateway or Prometheus by a new one with the same rules")
    {
        InitCommands.OutDir,
    }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var folder = run.Value(InitCommands.OutDir)!;
        if ((Directory.Exists(folder) ? Directory.GetFiles(folder, "*.token") : []) is not [var path])
            throw new CliException(CliExit.BadFile, $"{folder} must be a folder from konsulctl init, with one .token file");
        var accessor = await FindAccessorAsync(run, path);

        using var api = MeshAccess.Connect(run);
        var clone = await api.PutAsync($"/v1/acl/token/{ApiPath.Segment(accessor)}/clone", new JsonObject(), run.Cancellation);
        var files = new GeneratedFiles(run);
        files.WriteSecret(Path.GetFileName(path), clone.Object().Text("SecretID"));

        var result = files.ToResult();
        result.Data!["ReplacedAccessorID"] = accessor;
        return result with { Message = $"{result.Message}\nThe old token, to delete once no host has it, is {accessor}." };
    }

    private static async Task<string> FindAccessorAsync(Invocation run, string path)
    {
        var secret = GeneratedFiles.Read(path).Trim();
        if (!Guid.TryParse(secret, out _))
            throw new CliException(CliExit.BadFile, $"{path} must contain one token");
        try
        {
            using var api = new HttpApi(run.Settings.Addresses, run.Settings with { Namespace = null, Token = secret }, run.Environment);
            return (await api.GetAsync("/v1/acl/token/self", run.Cancellation)).Object().Text("AccessorID");
        }
        catch (CliException e)
        {
            throw new CliException(
                e.Code,
                $"cannot read the token of {path}: {e.Message}. If it was deleted, run the folder's init command with another --out-dir");
        }
    }
}
