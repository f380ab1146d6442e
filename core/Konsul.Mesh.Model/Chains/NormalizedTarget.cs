using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Chains;

/// <summary>A normalized request target, or the reason why it is invalid.</summary>
/// <param name="Text">Path and query; empty when refused.</param>
public readonly record struct NormalizedTarget(string Text)
{
    /// <summary>The error message for the client; null for a valid target.</summary>
    public string? Error { get; private init; }

    /// <summary>Whether to redirect the client to <see cref="Text"/>.</summary>
    public bool IsRedirect { get; init; }

    public string Path => RequestPath.WithoutQuery(Text);

    /// <summary>With its '?'; empty without one.</summary>
    public ReadOnlySpan<char> Query => Text.IndexOf('?') is >= 0 and var start ? Text.AsSpan(start) : default;

    public static NormalizedTarget Invalid(string reason) => new("") { Error = reason };
}
