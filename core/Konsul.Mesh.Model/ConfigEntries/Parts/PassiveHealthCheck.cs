using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Outlier detection: when failing instances are ejected, and for how long.</summary>
public sealed record PassiveHealthCheck
{
    /// <summary>Sets the time between evaluations of the instances' success rates.</summary>
    /// <field default="`10s`"/>
    [JsonConverter(typeof(NanosecondsConverter))]
    public TimeSpan Interval { get; init; }

    /// <summary>Ejects an instance after this many consecutive 5xx responses, or consecutive requests without a response.</summary>
    /// <field default="`5`"/>
    public int MaxFailures { get; init; }

    /// <summary>Sets the chance, in percent, that consecutive failures cause an ejection. With zero they never do.</summary>
    /// <field default="`100`"/>
    public int? EnforcingConsecutive5xx { get; init; }

    /// <summary>
    /// Limits the share of instances that are ejected at a time. One of several instances may always be ejected, even with zero.
    /// </summary>
    /// <field default="no limit while a healthy instance remains, else `10`"/>
    public int? MaxEjectionPercent { get; init; }

    /// <summary>Sets how long an ejection lasts. The time is multiplied by the number of recent ejections, up to 300 s.</summary>
    /// <field default="`30s`"/>
    [JsonConverter(typeof(NanosecondsConverter))]
    public TimeSpan? BaseEjectionTime { get; init; }

    /// <summary>
    /// Ejects an instance after this many consecutive 502, 503 or 504 responses. Otherwise they count like any other 5xx.
    /// </summary>
    /// <field mark="extension" default="off"/>
    public int MaxGatewayFailures { get; init; }

    /// <summary>
    /// Ejects an instance when this percentage of its requests fails in one interval. It needs 5 instances with 50 requests each.
    /// </summary>
    /// <field mark="extension" default="off"/>
    public int FailurePercent { get; init; }

    /// <summary>
    /// Ejects an instance at once when its success rate over 10 s falls below this percentage. The first ejection lasts 1 s.
    /// </summary>
    /// <field mark="extension" default="off"/>
    public int MinSuccessPercent { get; init; }
}
