using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Cli.Commands.Config;

internal static class ConfigCommands
{
    internal static readonly Argument<string> Kind = new("kind") { Description = "Config entry kind, such as service-router" };
    internal static readonly Argument<string> Name = new("name") { Description = "Config entry name; for most kinds, [NAMESPACE/]SERVICE" };
    internal static readonly Option<string?> Cas = new("--cas")
    {
        Description = "Check-and-set: require this ModifyIndex; 0 requires that the entry does not exist",
        HelpName = "INDEX",
    };

    public static Command Create(CliEnvironment environment) => new("config", "Manage config entries")
    {
        ConfigReadCommand.Create(environment),
        ConfigWriteCommand.Create(environment),
        ConfigListCommand.Create(environment),
        ConfigDeleteCommand.Create(environment),
        ConfigApplyCommand.Create(environment),
        ConfigHistoryCommand.Create(environment),
        ConfigDiffCommand.Create(environment),
        ConfigRollbackCommand.Create(environment),
    };

    internal static Argument<string?> Optional(Argument argument) =>
        new(argument.Name) { Arity = ArgumentArity.ZeroOrOne, Description = argument.Description };

    internal static string KindOf(Invocation run) => KindOf(run.Required(Kind));

    internal static string KindOf(string kind) => ConfigEntryReader.IsKind(kind)
        ? kind
        : throw new CliException(
            CliExit.Usage, $"unknown config entry kind \"{kind}\"; valid kinds are {string.Join(", ", ConfigEntryReader.Kinds)}");

    internal static string PathOf(string kind, string name) => $"/v1/config/{kind}/{ApiPath.Segment(name)}";

    internal static string CasQuery(ulong? cas) => cas is { } index ? string.Create(CultureInfo.InvariantCulture, $"?cas={index}") : "";

    /// <summary>An entry of the default namespace has no Namespace field, so --namespace must not reach the server with it.</summary>
    internal static Task<ApiResponse> PutAsync(Invocation run, ConfigEntry entry, ulong? cas) => run.Api.PutAsync(
        RevisionName.AddTo(
            run, $"/v1/config{CasQuery(cas)}{(run.Settings.Namespace is null ? "" : cas is null ? "?ns=default" : "&ns=default")}"),
        ConfigEntryWriter.ToBytes(entry), run.Cancellation);

    /// <summary>The qualified name of an entry in a response.</summary>
    internal static string NameOf(JsonNode? entry) => QualifiedName.Of(entry.Text("Namespace"), entry.Text("Name"));

    /// <summary>Entries of some kinds in every readable namespace, since they can refer to each other.</summary>
    internal static async Task<EntrySet> FetchAsync(Invocation run, IEnumerable<string> kinds)
    {
        var entries = new EntrySet();
        foreach (var kind in kinds)
        {
            foreach (var node in (await run.Api.GetAsync($"/v1/config/{kind}?ns=*", run.Cancellation)).Array().OfType<JsonNode>())
            {
                try
                {
                    entries.Put(Read(node));
                }
                catch (CliException e)
                {
                    run.Environment.WarnSkipped($"{kind}/{NameOf(node)}: {e.Message}");
                }
            }

            run.Progress();
        }

        return entries;
    }

    /// <summary>What the server has stored is not validated again: another API or release may have had other limits.</summary>
    internal static ConfigEntry Read(JsonNode node)
    {
        try
        {
            return ConfigEntryReader.ReadStored(System.Text.Encoding.UTF8.GetBytes(node.ToJsonString()));
        }
        catch (ConfigEntryException e)
        {
            throw new CliException(
                CliExit.Failed,
                $"this version of konsulctl cannot decode a config entry from the server: {TableView.Printable(e.Message)}");
        }
    }

    internal static JsonObject ToJson(ConfigEntry entry) => JsonNode.Parse(ConfigEntryWriter.ToBytes(entry))!.AsObject();
}
