using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Ca;

/// <summary>Sends PEM files to the server, which parses and validates them.</summary>
internal static class CaImportCommand
{
    private const string PasswordVariable = "KONSUL_CA_KEY_PASSWORD";
    private const int MaxFileLength = 64 * 1024;

    private static readonly Option<string[]> Certificates = new("--cert")
    {
        Description = "PEM file with the CA certificate and its issuers up to the root, in any order; repeatable",
        HelpName = "file",
        Required = true,
    };

    private static readonly Option<string?> Key = new("--key")
    {
        Description = "PEM file with the CA's private key [default: the key in a --cert file]",
        HelpName = "file",
    };

    private static readonly Option<string?> PasswordFile = new("--password-file")
    {
        Description = $"File whose first line is the key's password, or - for standard input ({PasswordVariable})",
        HelpName = "file",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("import", "Rotate to your own intermediate or root CA") { Certificates, Key, PasswordFile, CaApi.Force }
            .Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var certificates = "";
        foreach (var file in run.Value(Certificates)!)
        {
            certificates += await ReadPemAsync(run, file) + "\n";
        }

        var key = run.Value(Key) is { } keyFile ? await ReadPemAsync(run, keyFile) : certificates;
        if (!key.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
        {
            throw run.Value(Key) is { } given
                ? new CliException(CliExit.BadFile, $"{given} contains no private key")
                : new CliException(CliExit.Usage, "--key is required unless a --cert file contains the private key");
        }

        var config = new JsonObject { ["RootCert"] = certificates, ["PrivateKey"] = key };
        var password = run.Value(PasswordFile) is { } passwordFile
            ? PasswordInput.FirstLine(new StringReader(await ReadAsync(run, passwordFile)), passwordFile)
            : run.Environment.Variable(PasswordVariable);
        if (password is not null)
        {
            config["PrivateKeyPassword"] = password;
        }

        return await CaApi.ConfigureAsync(run, config) is { } published
            ? CaApi.Published(published)
            : CaApi.Result((await CaApi.GetRotationAsync(run)).Text("ActiveRootID"), "This CA is already active.");
    }

    private static async Task<string> ReadPemAsync(Invocation run, string file)
    {
        var text = await ReadAsync(run, file);
        return text.Contains("-----BEGIN ", StringComparison.Ordinal)
            ? text
            : throw new CliException(CliExit.BadFile, $"{file} is not a PEM file; convert DER and PKCS#12 files with openssl first");
    }

    private static async Task<string> ReadAsync(Invocation run, string file)
    {
        try
        {
            using var reader = file == "-" ? new StreamReader(run.Environment.In, leaveOpen: true) : new StreamReader(file);
            var buffer = new char[MaxFileLength + 1];
            var length = await reader.ReadBlockAsync(buffer, run.Cancellation);
            return length <= MaxFileLength
                ? new string(buffer, 0, length)
                : throw new CliException(CliExit.BadFile, $"{file} is larger than {MaxFileLength / 1024} KiB");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {file}: {e.Message}");
        }
    }
}
