using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Acl;

/// <summary>The list, read, create, update and delete commands for one kind of ACL resource under <c>/v1/acl</c>.</summary>
/// <param name="Word">Command name, and API path of a single resource.</param>
/// <param name="Many">API path of the list.</param>
/// <param name="Key">Field that identifies a resource in API paths.</param>
/// <param name="Columns">Fields shown by list; links are shown by name.</param>
/// <param name="Fields">Options of create and update.</param>
internal sealed record AclResourceCommands(string Word, string Many, string Help, string Key, string[] Columns, AclField[] Fields)
{
    private static readonly Argument<string> ById = new("id") { Description = "ID" };
    private static readonly Argument<string> ByName = new("id") { Description = "Name" };
    private static readonly Argument<string> ByIdOrName = new("id") { Description = "ID or name" };

    /// <summary>Whether the resource can also be looked up by name.</summary>
    public bool HasNames { get; init; }

    /// <summary>Given the ID of a resource that is about to be deleted, what the operator should know; null for nothing.</summary>
    public Func<Invocation, string, Task<string?>> FindDeletionWarning { get; init; } = (_, _) => Task.FromResult<string?>(null);

    private Argument<string> Target => HasNames ? ByIdOrName : Key == "Name" ? ByName : ById;

    private string Noun => Word.Replace('-', ' ');

    public Command Create(CliEnvironment environment)
    {
        var create = new Command("create", $"Create an ACL {Noun}");
        var update = new Command("update", $"Update an ACL {Noun}; omitted fields keep their values") { Target };
        foreach (var field in Fields)
        {
            create.Options.Add(field.Option);
            update.Options.Add(field.Option);
        }

        return new Command(Word, Help)
        {
            new Command("list", $"List ACL {Many.Replace('-', ' ')}").Runs(environment, ListAsync),
            new Command("read", $"Show an ACL {Noun}") { Target }
                .Runs(environment, async run => Shown(await FindAsync(run, run.Required(Target)))),
            create.Runs(environment, async run => Shown((await run.Api.PutAsync(Path, Filled(run, new JsonObject()), run.Cancellation)).Object())),
            update.Runs(environment, UpdateAsync),
            new Command("delete", $"Delete an ACL {Noun}") { Target }.Runs(environment, DeleteAsync),
        };
    }

    public string Path => $"/v1/acl/{Word}";

    public string PathOf(string id) => $"{Path}/{ApiPath.Segment(id)}";

    /// <exception cref="CliException">Not found.</exception>
    public async Task<JsonObject> FindAsync(Invocation run, string idOrName) => await TryFindAsync(run, idOrName)
        ?? throw new CliException(CliExit.Failed, $"{Noun} \"{idOrName}\" not found");

    public async Task<JsonObject?> TryFindAsync(Invocation run, string idOrName)
    {
        var response = await run.Api.GetAsync(
            HasNames && !Guid.TryParse(idOrName, out _) ? $"{Path}/name/{ApiPath.Segment(idOrName)}" : PathOf(idOrName), run.Cancellation);
        return response.IsFound ? response.Object() : null;
    }

    public CommandResult Shown(JsonObject record)
    {
        using var yaml = new MemoryStream();
        YamlText.Write(record, yaml);
        return new CommandResult { Data = record, Raw = yaml.ToArray(), Names = [record.Text(Key)] };
    }

    private async Task<CommandResult> ListAsync(Invocation run)
    {
        var all = (await run.Api.GetAsync($"/v1/acl/{Many}", run.Cancellation)).Array().SortedBy(r => r.Text(Columns[0]));
        return new CommandResult
        {
            Data = all,
            Table = TableView.Of([.. Columns.Select(c => c.ToUpperInvariant())], all.Select(r => Columns.Select(c => Cell(r, c)).ToArray())),
            Names = [.. all.Select(r => r.Text(Key))],
        };
    }

    private async Task<CommandResult> UpdateAsync(Invocation run)
    {
        var old = await FindAsync(run, run.Required(Target));
        return Shown((await run.Api.PutAsync(PathOf(old.Text(Key)), Filled(run, old), run.Cancellation)).Object());
    }

    private async Task<CommandResult> DeleteAsync(Invocation run)
    {
        var id = (await FindAsync(run, run.Required(Target))).Text(Key);
        var warning = await FindDeletionWarning(run, id);
        await run.Api.DeleteAsync(PathOf(id), run.Cancellation);
        if (warning is not null)
        {
            Renderer.WriteError(run.Environment.Error, $"konsulctl: warning: {warning}\n");
        }

        return new CommandResult { Data = new JsonObject { [Key] = id, ["Deleted"] = true }, Names = [id], Message = $"Deleted {id}." };
    }

    private JsonObject Filled(Invocation run, JsonObject record)
    {
        foreach (var field in Fields)
        {
            if (field.Read(run) is { } value)
            {
                record[field.Member] = value;
            }
        }

        return record;
    }

    private static string Cell(JsonNode? record, string column) =>
        record.Member(column) is JsonArray links ? string.Join(',', links.Select(l => l.Text("Name") is { Length: > 0 } name ? name : l.Text("ServiceName"))) : record.Text(column);
}
