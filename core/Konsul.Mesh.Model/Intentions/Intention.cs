using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Intentions;

/// <summary>
/// Whether <see cref="SourceName"/> may connect to <see cref="DestinationName"/>; the pair is the key. Each is a qualified name or a
/// wildcard: <c>*</c> (the default namespace), <c>prod/*</c> or <c>*/*</c>. The source may be a <see cref="PeeredName"/>.
/// </summary>
public sealed record Intention
{
    public const string Wildcard = "*";

    /// <summary>Every service of every namespace.</summary>
    public const string Everything = "*/*";

    /// <summary>A UUID, given at creation.</summary>
    public string Id { get; init; } = "";

    public required string SourceName { get; init; }

    public required string DestinationName { get; init; }

    /// <summary>
    /// Always deny if there are <see cref="Permissions"/>, so that a proxy without L7 enforcement rejects the connection.
    /// </summary>
    public required IntentionAction Action { get; init; }

    /// <summary>L7 rules, of which the first match decides. Empty for an L4 intention.</summary>
    public ImmutableArray<IntentionPermission> Permissions { get; init => field = value.IsDefault ? [] : value; } = [];

    public string Description { get; init; } = "";

    public ImmutableSortedDictionary<string, string> Meta { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public DateTimeOffset CreatedAt { get; init; }

    public DateTimeOffset UpdatedAt { get; init; }

    public ulong CreateIndex { get; init; }

    public ulong ModifyIndex { get; init; }

    /// <summary>Consul's numbers, from 9 (both exact) to 1 (<c>*/*</c> to <c>*/*</c>). The destination outweighs the source.</summary>
    public int Precedence => 9 - (3 * Wildcards(DestinationName)) - Wildcards(SourceName);

    public bool Matches(string source, string destination) => Covers(SourceName, source) && Covers(DestinationName, destination);

    public static bool IsWildcard(string pattern) => Wildcards(pattern) > 0;

    /// <summary>Whether a pattern includes a service, or everything that another pattern includes.</summary>
    public static bool Covers(string pattern, string service) =>
        pattern == service || (IsWildcard(pattern) && (pattern == MeshWildcard(service) || pattern == NamespaceWildcard(service)));

    /// <summary>The patterns that cover a service or pattern, most specific first.</summary>
    public static string[] PatternsOf(string service) => Wildcards(service) switch
    {
        0 => [service, NamespaceWildcard(service), MeshWildcard(service)],
        1 => [service, MeshWildcard(service)],
        _ => [service],
    };

    /// <summary>Null if <paramref name="pattern"/> is a qualified name or a wildcard, else the reason.</summary>
    public static string? CheckName(string pattern) => Wildcards(pattern) switch
    {
        _ when PeeredName.IsPeered(pattern) => "cannot name a peer",
        0 when QualifiedName.NamespaceOf(pattern) == Wildcard => "must be \"*\" if its namespace is \"*\"",
        0 => QualifiedName.Check(pattern),
        1 when Names.CheckName(QualifiedName.NamespaceOf(pattern)) is { } reason => $"has a namespace that {reason}",
        _ => null,
    };

    /// <summary>Like <see cref="CheckName"/>, but accepts a peer.</summary>
    public static string? CheckSource(string pattern) => PeeredName.Check(pattern, CheckName);

    /// <summary>A wildcard covers the services of one mesh: this one's or one peer's.</summary>
    private static string MeshWildcard(string service) => PeeredName.Of(Everything, PeeredName.PeerOf(service));

    private static string NamespaceWildcard(string service) =>
        PeeredName.Of(QualifiedName.Of(QualifiedName.NamespaceOf(service), Wildcard), PeeredName.PeerOf(service));

    private static int Wildcards(string pattern) => PeeredName.ServiceOf(pattern) switch
    {
        Everything => 2,
        var name => QualifiedName.NameOf(name) == Wildcard ? 1 : 0,
    };
}
