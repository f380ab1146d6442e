namespace Konsul.Mesh.Model.Snapshots;

/// <summary>When an instance that fails requests is left out, and for how long. Every detector is off at 0.</summary>
public sealed record OutlierDetection
{
    /// <summary>Envoy's default for <see cref="MaxEjectionPercent"/>.</summary>
    public const int BaseEjectionPercent = 10;

    public static OutlierDetection Default { get; } = new();

    /// <summary>Between two looks at the counters of success rate and failure share. Default 10 s.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Answers 5xx in a row. Default 5.</summary>
    public int ConsecutiveFailures { get; init; } = 5;

    /// <summary>Answers 502, 503 or 504 in a row. Default 0: they count as 5xx only.</summary>
    public int ConsecutiveGatewayFailures { get; init; }

    /// <summary>Requests in a row that got no answer: connection refused or cut, time over. Default 5.</summary>
    public int ConsecutiveLocalFailures { get; init; } = 5;

    /// <summary>How far, in percent of the standard deviation, a success rate may lie below the mean of all instances. Default 190.</summary>
    public int SuccessRateDeviationPercent { get; init; } = 190;

    /// <summary>Share of failures in one interval, percent. Default 0.</summary>
    public int FailurePercent { get; init; }

    /// <summary>Least success rate over the last 10 s, percent: a breaker that opens within the interval. Default 0; 80 is a good value.</summary>
    public int WindowSuccessPercent { get; init; }

    /// <summary>Chance, percent, that failures in a row really put an instance out. Default 100.</summary>
    public int EnforcingPercent { get; init; } = 100;

    /// <summary>Time out, times how often it was out of late. Default 30 s.</summary>
    public TimeSpan BaseEjectionTime { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Default 300 s.</summary>
    public TimeSpan MaxEjectionTime { get; init; } = TimeSpan.FromSeconds(300);

    /// <summary>
    /// Share of instances that may be out at a time; one may always, unless it is the only one. Default null: any while a healthy instance
    /// remains, else <see cref="BaseEjectionPercent"/>.
    /// </summary>
    public int? MaxEjectionPercent { get; init; }
}
