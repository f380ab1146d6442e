namespace Konsul.Mesh.Model.Headers;

/// <summary>A test of one request header; exactly one form is given.</summary>
public sealed record HeaderMatch
{
    /// <summary>
    /// Names the header, in any case. Set exactly one of <c>Present</c>, <c>Exact</c>, <c>Prefix</c>, <c>Suffix</c>, <c>Contains</c> and
    /// <c>Regex</c> with it.
    /// </summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Matches if the request has the header, whatever its value.</summary>
    public bool Present { get; init; }

    /// <summary>Matches this value exactly.</summary>
    public string Exact { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the values that start with this text.</summary>
    public string Prefix { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the values that end with this text.</summary>
    public string Suffix { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the values that contain this text.</summary>
    public string Contains { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the values that this regular expression matches as a whole.</summary>
    public string Regex { get; init => field = value ?? ""; } = "";

    /// <summary>Reverses the result, so that a request without the header matches too.</summary>
    public bool Invert { get; init; }

    /// <summary>Ignores the case of the value. It applies only to <c>Exact</c>, <c>Prefix</c>, <c>Suffix</c> and <c>Contains</c>.</summary>
    public bool IgnoreCase { get; init; }
}
