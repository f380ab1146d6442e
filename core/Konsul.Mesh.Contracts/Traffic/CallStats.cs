using System.Collections.ObjectModel;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The figures of a set of calls. A call is an HTTP request or a TCP connection.</summary>
public sealed record CallStats
{
    /// <summary>This counts the HTTP requests, including failed and denied ones.</summary>
    public long Requests { get; set; }

    /// <summary>This counts the requests and connections that failed, without the denied ones.</summary>
    public long Errors { get; set; }

    /// <summary>This counts those of the errors that a proxy produced, for want of a response to pass on.</summary>
    public long MeshErrors { get; set; }

    /// <summary>This counts the requests whose caller gave up before their response began. They are not errors.</summary>
    public long Abandoned { get; set; }

    /// <summary>This counts the requests and connections that an intention denied.</summary>
    public long Denied { get; set; }

    /// <summary>This is the mean rate of HTTP requests.</summary>
    public double RequestsPerSecond { get; set; }

    /// <summary>
    /// This is the share of calls that succeeded, from 0 to 1. Denied calls do not count, and it is null if there are no others.
    /// </summary>
    public double? SuccessRate { get; set; }

    /// <summary>
    /// This is like the success rate, but an abandoned request counts as failed. One that was abandoned after 20 s or more may be a long
    /// poll, and does not count.
    /// </summary>
    public double? CompletionRate { get; set; }

    /// <summary>Half of the requests took at most this many milliseconds. It is null without requests.</summary>
    public double? LatencyP50Ms { get; set; }

    /// <summary>95% of the requests took at most this many milliseconds. It is null without requests.</summary>
    public double? LatencyP95Ms { get; set; }

    /// <summary>99% of the requests took at most this many milliseconds. It is null without requests.</summary>
    public double? LatencyP99Ms { get; set; }

    /// <summary>This counts the TCP connections.</summary>
    public long Connections { get; set; }

    /// <summary>This counts the TCP connections that are still open. It is null in those rows of a breakdown that cannot know it.</summary>
    public long? OpenConnections { get; set; }

    /// <summary>This is the latency of the TCP connections. It is left out if they had no turn and no client is waiting.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public TurnStats? Turns { get; set; }

    /// <summary>This counts the bytes that the callers sent.</summary>
    public long RequestBytes { get; set; }

    /// <summary>This counts the bytes that the callers received.</summary>
    public long ResponseBytes { get; set; }

    /// <summary>This counts the calls by response flag, which says why a proxy ended or refused a call.</summary>
    public IReadOnlyDictionary<string, long> Flags { get; set; } = ReadOnlyDictionary<string, long>.Empty;
}
