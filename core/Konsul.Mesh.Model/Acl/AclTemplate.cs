using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Acl;

/// <summary>Rules with a gap for a name. Identities are templates that are older than the others.</summary>
/// <param name="Name">As tokens ask for it.</param>
/// <param name="Description">For people.</param>
/// <param name="TakesName">Whether it has a gap.</param>
/// <param name="Text">The rules, with <see cref="Gap"/>.</param>
public sealed record AclTemplate(string Name, string Description, bool TakesName, string Text)
{
    public const string Gap = "{{.Name}}";

    private const string SeeServices = """
        node_prefix "" { policy = "read" }
        service_prefix "" { policy = "read" }

        """;

    public static AclTemplate Service { get; } = new(
        "builtin/service", "Register a service and its sidecar, and find the services it calls.", TakesName: true,
        $$$"""
        service "{{{Gap}}}" { policy = "write" }
        service "{{{Gap}}}-sidecar-proxy" { policy = "write" }
        {{{SeeServices}}}
        """);

    public static AclTemplate Node { get; } = new(
        "builtin/node", "Register a node, and find services.", TakesName: true,
        $$$"""
        node "{{{Gap}}}" { policy = "write" }
        service_prefix "" { policy = "read" }

        """);

    /// <summary>By name.</summary>
    public static ImmutableSortedDictionary<string, AclTemplate> All { get; } = ImmutableSortedDictionary.CreateRange(
        StringComparer.Ordinal,
        new[]
        {
            Service,
            Node,
            new AclTemplate(
                "builtin/dns", "Answer DNS for nodes, services and prepared queries.", TakesName: false, $"{SeeServices}query_prefix \"\" {{ policy = \"read\" }}\n"),
            new AclTemplate(
                "builtin/api-gateway", "Run an API gateway.", TakesName: true,
                $"mesh = \"read\"\n{SeeServices}service \"{Gap}\" {{ policy = \"write\" }}\n"),
        }.Select(t => KeyValuePair.Create(t.Name, t)));

    /// <summary>Whether a name may be put into rules: letters, digits, <c>-</c>, <c>_</c> and <c>.</c>, so it cannot become rules of its own.</summary>
    public static bool IsName(string name) => name.Length is > 0 and <= 256 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');

    /// <exception cref="ArgumentException">The name may not be put into rules.</exception>
    public string Render(string name) => !TakesName ? Text
        : IsName(name) ? Text.Replace(Gap, name, StringComparison.Ordinal)
        : throw new ArgumentException($"\"{name}\" is not a valid name for a templated policy.", nameof(name));
}
