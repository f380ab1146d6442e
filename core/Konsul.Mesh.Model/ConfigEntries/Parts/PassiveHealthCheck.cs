using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>When an instance that fails requests is left out, and for how long.</summary>
public sealed record PassiveHealthCheck
{
    /// <summary>Between two looks at the counters; zero for 10 s.</summary>
    [JsonConverter(typeof(NanosecondsConverter))]
    public TimeSpan Interval { get; init; }

    /// <summary>Failures in a row that put an instance out; 0 for 5.</summary>
    public int MaxFailures { get; init; }

    /// <summary>Chance in percent that such an instance is really put out; null for 100.</summary>
    public int? EnforcingConsecutive5xx { get; init; }

    /// <summary>Never put out more than this share of the instances; null for no limit while a healthy one remains.</summary>
    public int? MaxEjectionPercent { get; init; }

    /// <summary>Time out, times how often it was out of late; null for 30 s.</summary>
    [JsonConverter(typeof(NanosecondsConverter))]
    public TimeSpan? BaseEjectionTime { get; init; }

    /// <summary>Konsul's own, like all below. Answers 502 to 504 in a row that put an instance out; 0: they count as failures only.</summary>
    public int MaxGatewayFailures { get; init; }

    /// <summary>Share of failures in one interval, percent, that puts an instance out; 0 for none.</summary>
    public int FailurePercent { get; init; }

    /// <summary>Success rate over 10 s, percent, below which an instance is out at once, for 1 s at first; 0 for none.</summary>
    public int MinSuccessPercent { get; init; }
}
