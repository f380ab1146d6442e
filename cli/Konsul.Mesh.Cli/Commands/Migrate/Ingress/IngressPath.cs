namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>One path of an Ingress, or its default backend.</summary>
/// <param name="Host">Empty for every host.</param>
/// <param name="IsExact">False for the types Prefix and ImplementationSpecific, which are the same to ingress-nginx.</param>
internal sealed record IngressPath(SourceIngress Ingress, string Host, string Path, bool IsExact, Backend Backend)
{
    /// <summary>The new path, in nginx's notation; null if it is not rewritten.</summary>
    public string? RewriteTarget { get; init; }

    /// <summary>Whether it makes every path of its host a regular expression that ignores case.</summary>
    public bool NeedsRegex { get; init; }
}
