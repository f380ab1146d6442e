using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Acl;

/// <summary>An option that fills one member of a record.</summary>
/// <param name="Member">The API field name.</param>
/// <param name="Read">Its value; null when it was not given.</param>
internal sealed record AclField(Option Option, string Member, Func<Invocation, JsonNode?> Read)
{
    private const int MaxFileBytes = 1 << 20;

    public static AclField Text(string name, string member, string help) => One(name, member, help, static text => text);

    /// <summary>The text itself, or <c>@FILE</c>.</summary>
    public static AclField Content(string name, string member, string help) => One(name, member, $"{help}; @FILE reads a file", static text => ContentOf(text));

    /// <summary>JSON itself, or <c>@FILE</c>.</summary>
    public static AclField Json(string name, string member, string help) => One(name, member, $"{help} as JSON; @FILE reads a file", text =>
    {
        try
        {
            return JsonNode.Parse(ContentOf(text));
        }
        catch (JsonException e)
        {
            throw new CliException(CliExit.BadFile, $"{name} is not valid JSON: {e.Message}");
        }
    });

    public static AclField Flag(string name, string member, string help)
    {
        var option = new Option<bool>(name) { Description = help };
        return new(option, member, run => run.Value(option) ? true : null);
    }

    /// <summary>Names or ids of policies or roles, separated by commas or repeated.</summary>
    public static AclField Links(string name, string member, string help) =>
        Many(name, member, help, "NAME", static text => new JsonObject { [Guid.TryParse(text, out _) ? "ID" : "Name"] = text });

    /// <summary>Pairs such as <c>web:dc1</c>, separated by commas or repeated.</summary>
    public static AclField Pairs(string name, string member, string help, string shown, Func<string, string?, JsonObject> make) =>
        Many(name, member, help, shown, text => text.IndexOf(':', StringComparison.Ordinal) is >= 0 and var colon ? make(text[..colon], text[(colon + 1)..]) : make(text, null));

    private static AclField One(string name, string member, string help, Func<string, JsonNode?> value)
    {
        var option = new Option<string?>(name) { Description = help, HelpName = "TEXT" };
        return new(option, member, run => run.Value(option) is { } text ? value(text) : null);
    }

    private static AclField Many(string name, string member, string help, string shown, Func<string, JsonNode> value)
    {
        var option = new Option<string[]>(name) { Description = $"{help} (comma-separated or repeated)", HelpName = shown };
        return new(option, member, run => run.Value(option) is { Length: > 0 } texts
            ? new JsonArray([.. texts.SelectMany(t => t.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)).Select(value)])
            : null);
    }

    private static string ContentOf(string text)
    {
        if (!text.StartsWith('@'))
        {
            return text;
        }

        try
        {
            using var file = File.OpenRead(text[1..]);
            return ConfigText.Read(file, MaxFileBytes)
                ?? throw new CliException(CliExit.BadFile, $"{text[1..]} is larger than {MaxFileBytes >> 20} MiB");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or ConfigFileException)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {text[1..]}: {e.Message}");
        }
    }
}
