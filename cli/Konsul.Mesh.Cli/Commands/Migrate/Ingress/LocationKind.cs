namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

internal enum LocationKind
{
    Exact,

    /// <summary>Unless it becomes a regex, its path ends with a slash.</summary>
    Prefix,

    /// <summary>The exact path /a together with the prefix /a/.</summary>
    Subtree,

    /// <summary>Matches the start of the path, and ignores case.</summary>
    Regex,
}
