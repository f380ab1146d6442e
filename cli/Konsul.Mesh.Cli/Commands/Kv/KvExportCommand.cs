using System.CommandLine;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Kv;

/// <summary>Uses Consul's export format, so that either tool can import the other's files.</summary>
internal static class KvExportCommand
{
    private static readonly JsonWriterOptions Form = new() { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly Argument<string?> Prefix = new("prefix")
    {
        Arity = ArgumentArity.ZeroOrOne,
        Description = "Key prefix [default: all keys]",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("export", "Export keys, values and flags as JSON for kv import") { Prefix }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var prefix = ApiPath.TypedKey(run.Value(Prefix));
        if (run.Settings.Format is not (OutputFormat.Yaml or OutputFormat.Name))
        {
            await StreamAsync(run, prefix);
            return new CommandResult();
        }

        var pairs = await KvCommands.ReadTreeAsync(run, prefix, needsAll: "export");
        var entries = new JsonArray([.. pairs.Select(EntryOf)]);
        return new CommandResult { Data = entries, Names = [.. entries.Select(e => e.Text("key"))] };
    }

    /// <summary>Prints each key as it arrives, so that a store of any size can be exported. A failure leaves the array unclosed.</summary>
    private static async Task StreamAsync(Invocation run, string prefix)
    {
        await using var json = new Utf8JsonWriter(run.Environment.Out, Form);
        var response = await run.Api.ReadAsync(KvCommands.TreePath(prefix), CopyAsync, run.Cancellation);
        KvCommands.RequireAll(response, prefix, "export");
        if (KvCommands.IsEmptyTree(response))
        {
            json.WriteStartArray();
        }
        else
        {
            KvCommands.RequireStore(response);
        }

        json.WriteEndArray();
        await json.FlushAsync(run.Cancellation);
        Renderer.WriteText(run.Environment.Out, "\n");

        async Task CopyAsync(ApiResponse head, Stream body)
        {
            KvCommands.RequireAll(head, prefix, "export");
            json.WriteStartArray();
            try
            {
                await foreach (var pair in JsonSerializer.DeserializeAsyncEnumerable(body, KvJson.Default.JsonNode, run.Cancellation))
                {
                    EntryOf(pair).WriteTo(json);
                    await json.FlushAsync(run.Cancellation);
                    run.Progress();
                }
            }
            catch (JsonException)
            {
                json.Reset();
                throw new CliException(CliExit.Failed, "unexpected response from the server: expected a JSON array");
            }
        }
    }

    private static JsonObject EntryOf(JsonNode? pair) => new()
    {
        ["key"] = pair.Text("Key"),
        ["flags"] = pair.Member("Flags")?.DeepClone() ?? 0,
        ["value"] = pair.Text("Value"),
    };
}
