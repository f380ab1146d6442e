namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One path of the app that is reachable without mTLS.</summary>
public sealed record ExposePath
{
    /// <summary>Sets the port on which the sidecar serves the path. Exclude it from transparent capture.</summary>
    /// <field default="not exposed"/>
    public int ListenerPort { get; init; }

    /// <summary>Gives the exact path, which starts with <c>/</c>.</summary>
    /// <field default="required"/>
    public string Path { get; init => field = value ?? ""; } = "";

    /// <summary>Sets the app's port that receives the requests.</summary>
    /// <field default="the service's port"/>
    public int LocalPathPort { get; init; }

    /// <summary>Chooses the protocol in which the sidecar calls the app.</summary>
    /// <field default="`http`" values="http http2"/>
    public string Protocol { get; init => field = value ?? ""; } = "";

    /// <summary>Consul sets it on the paths that it derives from health checks.</summary>
    /// <field mark="inert"/>
    public bool ParsedFromCheck { get; init; }
}
