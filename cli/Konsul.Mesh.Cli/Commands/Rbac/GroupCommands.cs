using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Commands.Acl;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Rbac;

/// <summary>Maps LDAP groups to roles. A mapping is a binding rule to a role with the selector <c>"DN" in groups</c>.</summary>
internal static partial class GroupCommands
{
    private static readonly Option<string> Group = new("--group")
    {
        Description = "Distinguished name of the group",
        HelpName = "DN",
        Required = true,
    };
    private static readonly Option<string> Role = new("--role") { Description = "Name of the role", HelpName = "NAME", Required = true };
    private static readonly Option<string?> Method = new("--method")
    {
        Description = "LDAP auth method; required to map or unmap if there are several",
        HelpName = "NAME",
    };

    public static Command Map(CliEnvironment environment) =>
        new Command("map-group", "Give a role to the members of an LDAP group when they log in") { Group, Role, Method }
            .Runs(environment, MapAsync);

    public static Command Unmap(CliEnvironment environment) =>
        new Command("unmap-group", "Stop giving a role to the members of an LDAP group") { Group, Role, Method }
            .Runs(environment, UnmapAsync);

    public static Command List(CliEnvironment environment) => new Command("list-groups", "List LDAP groups and their roles") { Method }
        .Runs(environment, async run => Table(await MappingsAsync(run, await MethodsAsync(run))));

    private static async Task<CommandResult> MapAsync(Invocation run)
    {
        var (group, method) = (GroupOf(run), await MethodAsync(run));
        var role = (await AclCommands.Role.FindAsync(run, run.Value(Role)!)).Text("Name");
        if (await FindAsync(run, method, group, role) is { Count: > 0 } existing)
            return Table(existing);
        var rule = new JsonObject
        {
            ["AuthMethod"] = method,
            ["Selector"] = $"\"{Special().Replace(run.Value(Group)!, @"\$0")}\" in groups",
            ["BindType"] = "role",
            ["BindName"] = role,
        };
        return Table([Mapping((await run.Api.PutAsync(AclCommands.BindingRule.Path, rule, run.Cancellation)).Object())!]);
    }

    private static async Task<CommandResult> UnmapAsync(Invocation run)
    {
        var (group, method) = (GroupOf(run), await MethodAsync(run));

        // The role may have been deleted since.
        var role = (await AclCommands.Role.TryFindAsync(run, run.Value(Role)!))?.Text("Name") ?? run.Value(Role)!;
        var mappings = await FindAsync(run, method, group, role);
        if (mappings.Count == 0)
            throw new CliException(CliExit.Failed, $"group \"{run.Value(Group)}\" is not mapped to role \"{role}\"");
        foreach (var mapping in mappings)
            await run.Api.DeleteAsync(AclCommands.BindingRule.PathOf(mapping.Text("ID")), run.Cancellation);
        return Table(mappings) with { Table = null, Message = "Unmapped. Existing tokens keep the role until they expire." };
    }

    private static string GroupOf(Invocation run) => DistinguishedName.Normalize(run.Value(Group)!)
        ?? throw new CliException(CliExit.Usage, "--group must be a distinguished name, such as CN=Engineering,DC=example,DC=com");

    private static async Task<string> MethodAsync(Invocation run) => await MethodsAsync(run) switch
    {
        [var only] => only,
        [] => throw new CliException(CliExit.Failed, "there is no LDAP auth method; create one with acl auth-method create --type ldap"),
        var several => throw new CliException(CliExit.Usage, $"--method is required: one of {string.Join(", ", several)}"),
    };

    private static async Task<List<string>> MethodsAsync(Invocation run)
    {
        var all = (await run.Api.GetAsync("/v1/acl/auth-methods", run.Cancellation)).Array();
        var ldap = all.Where(m => m.Text("Type") == "ldap").Select(m => m.Text("Name")).ToList();
        return run.Value(Method) is not { } name ? ldap
            : ldap.Contains(name) ? [name]
            : throw new CliException(CliExit.Failed, $"LDAP auth method \"{name}\" not found");
    }

    private static async Task<List<JsonObject>> FindAsync(Invocation run, string method, string group, string role) =>
        (await MappingsAsync(run, [method])).FindAll(m => m.Text("Role") == role && DistinguishedName.Normalize(m.Text("Group")) == group);

    private static async Task<List<JsonObject>> MappingsAsync(Invocation run, List<string> methods) =>
    [
        .. (await run.Api.GetAsync("/v1/acl/binding-rules", run.Cancellation)).Array()
            .Where(rule => methods.Contains(rule.Text("AuthMethod"))).Select(Mapping).OfType<JsonObject>()
            .OrderBy(m => m.Text("Group"), StringComparer.OrdinalIgnoreCase).ThenBy(m => m.Text("Role"), StringComparer.Ordinal),
    ];

    private static JsonObject? Mapping(JsonNode? rule) =>
        rule.Text("BindType") == "role" && Selector().Match(rule.Text("Selector")) is { Success: true } match
            ? new JsonObject
            {
                ["ID"] = rule.Text("ID"),
                ["AuthMethod"] = rule.Text("AuthMethod"),
                ["Group"] = Escaped().Replace(match.Groups[1].Value, "$1"),
                ["Role"] = rule.Text("BindName"),
            }
            : null;

    private static CommandResult Table(List<JsonObject> mappings) => new()
    {
        Data = new JsonArray([.. mappings]),
        Table = TableView.Of(
            ["GROUP", "ROLE", "METHOD", "ID+"],
            mappings.Select(m => new[] { m.Text("Group"), m.Text("Role"), m.Text("AuthMethod"), m.Text("ID") })),
        Names = [.. mappings.Select(m => m.Text("ID"))],
    };

    [GeneratedRegex("""^"((?:[^"\\]|\\.)*)" in groups$""")]
    private static partial Regex Selector();

    [GeneratedRegex("""[\\"]""")]
    private static partial Regex Special();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escaped();
}
