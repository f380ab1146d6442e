namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>An active health check that the caller's proxy runs against each instance, in addition to catalog checks.</summary>
public sealed record UpstreamHealthCheck
{
    /// <summary>Chooses the kind of probe. Probes pass through the instance's sidecar, so its intentions must allow them.</summary>
    /// <field default="required" values="http grpc tcp"/>
    public string Type { get; init => field = value ?? ""; } = "";

    /// <summary>Gives the path that must return 2xx. The type <c>http</c> requires it.</summary>
    public string Path { get; init => field = value ?? ""; } = "";

    /// <summary>Gives the service name that a <c>grpc</c> probe sends to <c>grpc.health.v1.Health</c>. It may be empty.</summary>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Sets the time between probes, from 100 ms to 24 h.</summary>
    /// <field default="`10s`"/>
    public TimeSpan Interval { get; init; }

    /// <summary>Limits the time of one probe, and may be up to 24 h.</summary>
    /// <field default="`5s`"/>
    public TimeSpan Timeout { get; init; }

    /// <summary>Marks an instance healthy after this many consecutive successes, at most 1,000.</summary>
    /// <field default="`2`"/>
    public int HealthyThreshold { get; init; }

    /// <summary>Marks an instance unhealthy after this many consecutive failures, at most 1,000.</summary>
    /// <field default="`3`"/>
    public int UnhealthyThreshold { get; init; }
}
