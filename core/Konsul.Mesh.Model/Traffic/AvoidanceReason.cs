namespace Konsul.Mesh.Model.Traffic;

/// <summary>Why a caller's proxy avoids an endpoint. The words are part of its status report, its metrics and its admin API.</summary>
public static class AvoidanceReason
{
    /// <summary>The most endpoints that one proxy reports.</summary>
    public const int MaxReported = 32;

    /// <summary>It fails the caller's active health check.</summary>
    public const string Unhealthy = "unhealthy";

    /// <summary>Outlier detection has ejected it.</summary>
    public const string Ejected = "ejected";

    /// <summary>It responds to neither pings nor connection attempts.</summary>
    public const string Unreachable = "unreachable";

    /// <summary>Connections to it, or from its sidecar to its app, fail.</summary>
    public const string Refusing = "refusing";

    /// <summary>It takes calls and does not answer them.</summary>
    public const string Unresponsive = "unresponsive";
}
