namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A redirect response. Empty fields keep the request's values.</summary>
public sealed record ServiceRouteRedirect
{
    /// <summary>Sets the scheme of the new URL.</summary>
    /// <field default="the request's" values="http https"/>
    public string Scheme { get; init => field = value ?? ""; } = "";

    /// <summary>Sets the host of the new URL.</summary>
    /// <field default="the request's"/>
    public string Host { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Sets the port of the new URL. Without it, the request's port is kept only if <c>Scheme</c> and <c>Host</c> are unset too.
    /// </summary>
    /// <field default="the request's"/>
    public int Port { get; init; }

    /// <summary>Replaces the whole path. It cannot be combined with <c>PathPrefix</c>.</summary>
    /// <field default="the request's"/>
    public string Path { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Replaces the part of the path that the route's <c>PathExact</c> or <c>PathPrefix</c> matched, and so requires one of them.
    /// </summary>
    public string PathPrefix { get; init => field = value ?? ""; } = "";

    /// <summary>Sets the status of the response.</summary>
    /// <field default="`302`" values="301 302 303 307 308"/>
    public int StatusCode { get; init; }

    /// <summary>Edits the headers of the response.</summary>
    public HeaderModifiers? ResponseHeaders { get; init; }
}
