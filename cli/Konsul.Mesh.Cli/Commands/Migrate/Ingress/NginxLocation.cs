namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>A location block of nginx's configuration.</summary>
/// <param name="Path">That of a <see cref="LocationKind.Subtree"/> ends with a slash.</param>
internal sealed record NginxLocation(LocationKind Kind, string Path, IngressPath Source)
{
    /// <summary>Set if nginx itself redirects to another path of the host.</summary>
    public (int Status, string Path)? Redirect { get; init; }
}
