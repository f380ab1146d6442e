using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Ca;

internal static class CaRotateCommand
{
    private static readonly Option<bool> Abort = new("--abort") { Description = "Abort a rotation whose root is not active yet" };

    private static readonly Option<bool> Generate = new("--generate")
    {
        Description = "Rotate to a generated root although the CA follows an issuer, until that issuer delivers again",
    };

    private static readonly Option<string?> KeyType = new("--key-type")
    {
        Description = "Key type of this and later roots: ec or rsa [default: unchanged]",
    };

    private static readonly Option<int?> KeyBits = new("--key-bits")
    {
        Description = "Key size: 256 or 384 for ec; 2048, 3072 or 4096 for rsa [default: the smallest for --key-type]",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("rotate", "Replace the active root with one that has a new key") { KeyType, KeyBits, Generate, Abort, CaApi.Force }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var key = new JsonObject();
        if (run.Value(KeyType) is { } type)
        {
            key["PrivateKeyType"] = type;
        }

        if (run.Value(KeyBits) is { } bits)
        {
            key["PrivateKeyBits"] = bits;
        }

        if (run.Value(Generate) && (key.Count > 0 || run.Value(Abort)))
        {
            throw new CliException(CliExit.Usage, "--generate cannot be combined with --abort or key options");
        }

        if (run.Value(Abort))
        {
            return key.Count == 0 && !run.Value(CaApi.Force)
                ? await AbortAsync(run)
                : throw new CliException(CliExit.Usage, "--abort cannot be combined with --force-without-cross-signing or key options");
        }

        // A change of the key settings starts the rotation by itself.
        if (key.Count > 0 && await CaApi.ConfigureAsync(run, key) is { } published)
        {
            return CaApi.Published(published);
        }

        var body = new JsonObject { ["ForceWithoutCrossSigning"] = run.Value(CaApi.Force) };
        if (run.Value(Generate))
        {
            body["Generate"] = true;
        }

        return CaApi.Published((await run.Api.PutAsync(CaApi.RotationPath, body, run.Cancellation)).Object().Text("RootID"));
    }

    private static async Task<CommandResult> AbortAsync(Invocation run)
    {
        var id = (await run.Api.DeleteAsync(CaApi.RotationPath, run.Cancellation)).Object().Text("RootID");
        return CaApi.Result(id, $"Aborted the rotation to root {id}.");
    }
}
