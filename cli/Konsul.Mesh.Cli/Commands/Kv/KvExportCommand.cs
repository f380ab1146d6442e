using System.CommandLine;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Kv;

/// <summary>Uses Consul's export format, so that either tool can import the other's files.</summary>
internal static class KvExportCommand
{
    private static readonly JsonSerializerOptions Form = new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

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
        var pairs = await KvCommands.ReadTreeAsync(run, prefix, needsAll: "export");
        var entries = new JsonArray([.. pairs.Select(pair => new JsonObject
        {
            ["key"] = pair.Text("Key"),
            ["flags"] = pair.Member("Flags")?.DeepClone() ?? 0,
            ["value"] = pair.Text("Value"),
        })]);
        return new CommandResult
        {
            Data = entries,
            Raw = Encoding.UTF8.GetBytes(entries.ToJsonString(Form) + "\n"),
            Names = [.. entries.Select(e => e.Text("key"))],
        };
    }
}
