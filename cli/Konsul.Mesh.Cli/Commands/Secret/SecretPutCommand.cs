using System.CommandLine;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Secret;

/// <summary>No error quotes an argument or the input, since either may be a secret.</summary>
internal static class SecretPutCommand
{
    /// <summary>Bounds the memory for an endless input. The server's limit is lower.</summary>
    private const int MaxInputBytes = 1 << 20;

    private const string StandardInput = "-";

    private static readonly Argument<string[]> Fields = new("field")
    {
        Arity = ArgumentArity.OneOrMore,
        Description = "KEY=VALUE, KEY=@FILE or KEY=- for standard input; @FILE or - alone reads a JSON object. Write \\@ for a leading @",
    };

    private static readonly Option<string?> Cas = new("--cas")
    {
        Description = "Check-and-set: require this current version; 0 requires that the secret does not exist",
        HelpName = "VERSION",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("put", "Write a new version of a secret, replacing all fields; exit 1 if the --cas check fails")
        {
            SecretCommands.SecretPath, Fields, Cas,
        }.Called("set").Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var path = SecretCommands.PathOf(run);
        var body = new JsonObject();
        if (run.Number(Cas) is { } cas)
            body["options"] = new JsonObject { ["cas"] = cas };
        body["data"] = await ReadFieldsAsync(run);
        var response = await run.Api.PutAsync(SecretCommands.Target("data", path), body, run.Cancellation).UnwrapErrorsAsync();
        var version = response.Object()["data"] ?? throw SecretCommands.NotFound(path);
        return new CommandResult { Data = version, Names = [path], Message = $"Stored {path} as version {version.Text("version")}." };
    }

    private static async Task<JsonObject> ReadFieldsAsync(Invocation run)
    {
        var arguments = run.Value(Fields)!.Select(argument => argument is StandardInput or ['@', ..] ? [argument] : argument.Split('=', 2))
            .ToList();
        if (arguments.Count(parts => parts[^1] == StandardInput) > 1)
            throw new CliException(CliExit.Usage, "standard input can be read only once");
        var data = new JsonObject();
        foreach (var (index, parts) in arguments.Index())
        {
            IEnumerable<KeyValuePair<string, JsonNode?>> fields = parts switch
            {
                [StandardInput or ['@', ..]] => ParseObject(await ReadAsync(run, parts[0]), NameOf(parts[0])),
                [{ Length: > 0 } key, StandardInput or ['@', ..]] => [new(key, ValueOf(await ReadAsync(run, parts[1]), parts[1]))],
                [{ Length: > 0 } key, var value] => [new(key, value is ['\\', '@', ..] ? value[1..] : value)],
                _ => throw new CliException(CliExit.Usage, $"field {index + 1} must be KEY=VALUE, KEY=@FILE, KEY=-, @FILE or -"),
            };
            foreach (var (key, value) in fields)
            {
                if (!data.TryAdd(key, value?.DeepClone()))
                    throw new CliException(CliExit.Usage, $"field \"{TableView.Printable(key)}\" is specified twice");
            }
        }

        return data;
    }

    private static string NameOf(string source) => source == StandardInput ? "standard input" : source[1..];

    /// <summary>A value keeps all its bytes, even a byte order mark.</summary>
    private static string ValueOf(ReadOnlyMemory<byte> bytes, string source) => Utf8.IsValid(bytes.Span)
        ? Encoding.UTF8.GetString(bytes.Span)
        : throw new CliException(CliExit.BadFile, $"{NameOf(source)} is not UTF-8 text; encode binary data with base64");

    private static JsonObject ParseObject(ReadOnlyMemory<byte> bytes, string source)
    {
        try
        {
            var parsed = JsonNode.Parse(UnicodeText.Decode(bytes), documentOptions: new() { AllowDuplicateProperties = false });
            return parsed as JsonObject ?? throw new CliException(CliExit.BadFile, $"{source} must contain a JSON object");
        }
        catch (ConfigFileException e)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {source}: {e.Message}");
        }
        catch (JsonException e)
        {
            var cause = e.LineNumber is { } line ? $"syntax error on line {line + 1}" : "a key is repeated";
            throw new CliException(CliExit.BadFile, $"{source} is not a valid JSON object: {cause}");
        }
    }

    private static async Task<ReadOnlyMemory<byte>> ReadAsync(Invocation run, string source)
    {
        var buffer = new byte[MaxInputBytes + 1];
        int length;
        try
        {
            await using var file = source == StandardInput ? null : File.OpenRead(source[1..]);
            length = await (file ?? run.Environment.In)
                .ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, run.Cancellation);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // The text after the @ may be a password.
            var cause = e switch
            {
                FileNotFoundException or DirectoryNotFoundException or ArgumentException => "no such file",
                UnauthorizedAccessException => "permission denied, or it is a directory",
                _ => "I/O error",
            };
            var position = Array.FindIndex(run.Value(Fields)!, argument => argument.EndsWith(source, StringComparison.Ordinal)) + 1;
            throw new CliException(CliExit.BadFile, $"cannot read the file of field {position}: {cause}; write \\@ for a literal @");
        }

        return length <= MaxInputBytes
            ? buffer.AsMemory(0, length)
            : throw new CliException(CliExit.BadFile, $"{NameOf(source)} is larger than 1 MiB");
    }
}
