namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

internal enum LocationKind
{
    Exact,

    /// <summary>Compared character by character, so /a matches /ab.</summary>
    Prefix,

    /// <summary>The exact path /a together with the prefix /a/.</summary>
    Subtree,

    /// <summary>Matches the start of the path, and ignores case.</summary>
    Regex,
}
