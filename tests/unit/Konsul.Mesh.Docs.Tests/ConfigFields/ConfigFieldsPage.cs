using System.Text.Json;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.ConfigEntries;
using static Konsul.Mesh.Docs.Tests.ReferencePage;

namespace Konsul.Mesh.Docs.Tests.ConfigFields;

/// <summary>Writes the Markdown blocks of docs/reference/config-fields.md.</summary>
internal static class ConfigFieldsPage
{
    private const string Introduction = """
        # Config entry fields

        This page lists every field of every kind of config entry. [Config entries](config-entries.md) has the rules that all kinds share,
        and links each kind to its guide.

        The names are the same in JSON, HCL and YAML. They ignore case and may be written in snake_case, so `path_prefix` means
        `PathPrefix`. A [Kubernetes resource](../guides/kubernetes-resources.md) has them in camelCase, as in `pathPrefix`. In a heading,
        `[]` stands for an item of a list, and `KEY` for a key of a map.

        A duration is a string such as `"1m30s"`. A default applies when the field is left out. It also applies when the field is zero or
        empty, unless the description gives zero a meaning. Where the table shows no default, a field that is left out does nothing.

        Some descriptions start with a mark:

        - **Extension.** Consul does not have this field, or the fields inside it.
        - **Set by the servers.** You see the field when you read an entry, and need not write it.
        - **No effect.** The field is accepted, so that entries written for Consul load, but it changes nothing.
        - **Rejected.** A write that sets the field gets a 400. See [unsupported settings](config-entries.md#unsupported-settings).

        Other fields have no effect in some combinations, such as a request timeout on a TCP service. Writing one draws a
        [warning](config-entries.md#settings-without-effect).
        """;

    private static readonly string[] Header = ["Field", "Type", "Default", "Description"];

    private static readonly string[] KindRow = ["`Kind`", "string", "required", "Selects one of the kinds on this page."];

    private static readonly string[] EntryNamespaceRow =
    [
        "`Namespace`", "string", "the request's",
        "Names the entry's namespace. `proxy-defaults`, `mesh`, `jwt-provider` and `exported-services` are mesh-wide and have none.",
    ];

    private static readonly string[] PartitionRow = ["`Partition`", "string", "`default`", "Must be `default` if it is set."];

    public static IEnumerable<string> Blocks() =>
    [
        Introduction,
        Wrapped($"The kinds are {Series([.. EntrySchema.Kinds.Select(kind => $"[`{kind.Kind}`](#{kind.Kind})")])}."),
        "## Fields of every entry",
        Table(Header, [KindRow, .. Rows(typeof(ConfigEntry)), EntryNamespaceRow, PartitionRow]),
        .. EntrySchema.Kinds.SelectMany(Kind),
    ];

    private static IEnumerable<string> Kind(EntrySchema.Place kind) =>
    [
        $"## {kind.Kind}",
        Wrapped(EntryField.Comments.Summary(kind.Type)),
        Table(Header, Rows(kind.Type)),
        .. EntrySchema.Objects.Where(place => place.Kind == kind.Kind && place == EntrySchema.FirstPlaceOf(place.Type)).SelectMany(Nested),
    ];

    private static IEnumerable<string> Nested(EntrySchema.Place place)
    {
        yield return $"### {Heading(place)}";
        var others = EntrySchema.Objects
            .Where(other => other.Type == place.Type && other != place)
            .Select(other => other.Kind == place.Kind ? $"`{other.Path}`" : $"`{other.Path}` of `{other.Kind}`")
            .ToArray();
        if (others.Length > 0)
            yield return Wrapped($"The same fields appear in {Series(others)}.");
        yield return Table(Header, Rows(place.Type));
    }

    private static string Heading(EntrySchema.Place place) => $"{place.Kind}: `{place.Path}`";

    private static string Anchor(EntrySchema.Place place) =>
        Regex.Replace(Heading(place).ToLowerInvariant(), "[^a-z0-9 -]", "").Replace(' ', '-');

    private static IEnumerable<string[]> Rows(Type type)
    {
        foreach (var member in EntryField.Of(type))
        {
            yield return [Code(member.Name), TypeOf(member), member.Default, DescriptionOf(member)];
            if (member.HasNamespace)
                yield return ["`Namespace`", "string", "the entry's", $"Names the namespace of the service in `{member.Name}`."];
        }
    }

    private static string DescriptionOf(EntryField member)
    {
        var mark = member.Mark switch
        {
            null => "",
            "extension" => "**Extension.** ",
            "output" => "**Set by the servers.** ",
            "inert" => "**No effect.** ",
            "rejected" => "**Rejected.** ",
            _ => throw new InvalidOperationException($"{member.Name} has the unknown mark \"{member.Mark}\"."),
        };
        var values = member.Values.Length switch
        {
            0 => "",
            1 => $" The only value is {Code(member.Values)}.",
            _ => $" The values are {Series([.. member.Values.Select(value => Code(value))])}.",
        };
        return mark + member.Description + values;
    }

    private static string Series(string[] items) => items.Length == 1 ? items[0] : $"{string.Join(", ", items[..^1])} and {items[^1]}";

    /// <summary>Breaks a paragraph at the last space within 140 columns, like the hand-written pages.</summary>
    private static string Wrapped(string paragraph) => Regex.Replace(paragraph, "(.{1,140})(?: |$)", "$1\n").TrimEnd();

    private static string TypeOf(EntryField member)
    {
        var item = member.HoldsObjects ? $"[object](#{Anchor(EntrySchema.FirstPlaceOf(member.ItemType))})" : ScalarName(member.ItemType);
        return member switch
        {
            { IsList: true } => $"list of {item}",
            { IsMap: true } => $"map of {item}",
            _ => item,
        };
    }

    private static string ScalarName(Type type) => Type.GetTypeCode(type) switch
    {
        TypeCode.String => "string",
        TypeCode.Boolean => "boolean",
        TypeCode.Double => "number",
        TypeCode.Int32 or TypeCode.Int64 or TypeCode.UInt64 => "integer",
        _ when type == typeof(TimeSpan) => "duration",
        _ when type == typeof(DateTimeOffset) => "RFC 3339 time",
        _ when type == typeof(JsonElement) => "any value",
        _ => throw new InvalidOperationException($"The page has no name for the type {type}."),
    };
}
