namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A new path that is made from parts of the old one. The query stays as it is.</summary>
public sealed record RegexRewrite
{
    /// <summary>Gives a regular expression in RE2's syntax. A path that it does not match whole stays as it is.</summary>
    /// <field default="required"/>
    public string Pattern { get; init => field = value ?? ""; } = "";

    /// <summary>Gives the new escaped path, in which <c>$1</c> to <c>$9</c> stand for the pattern's groups.</summary>
    /// <field default="required"/>
    public string Substitution { get; init => field = value ?? ""; } = "";
}
