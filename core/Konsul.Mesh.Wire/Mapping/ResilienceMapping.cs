using Konsul.Mesh.Model.Snapshots;
using ActiveHealthCheck = Konsul.Mesh.Model.Snapshots.ActiveHealthCheck;
using CircuitLimits = Konsul.Mesh.Model.Snapshots.CircuitLimits;
using OutlierDetection = Konsul.Mesh.Model.Snapshots.OutlierDetection;

namespace Konsul.Mesh.Wire.Mapping;

/// <summary>Maps circuit breaker, outlier detection and health check settings. Default values are omitted on the wire.</summary>
internal static class ResilienceMapping
{
    private const uint MaxCount = 1_000_000;
    private const uint MaxTargetLength = 2048;

    public static V1.OutlierDetection? ToWire(OutlierDetection outliers) => outliers == OutlierDetection.Default ? null : new V1.OutlierDetection
    {
        IntervalMs = (uint)outliers.Interval.TotalMilliseconds,
        ConsecutiveFailures = (uint)outliers.ConsecutiveFailures,
        ConsecutiveGatewayFailures = (uint)outliers.ConsecutiveGatewayFailures,
        ConsecutiveLocalFailures = (uint)outliers.ConsecutiveLocalFailures,
        SuccessRateDeviationPercent = (uint)outliers.SuccessRateDeviationPercent,
        FailurePercent = (uint)outliers.FailurePercent,
        WindowSuccessPercent = (uint)outliers.WindowSuccessPercent,
        EnforcingPercent = (uint)outliers.EnforcingPercent,
        BaseEjectionMs = (uint)outliers.BaseEjectionTime.TotalMilliseconds,
        MaxEjectionMs = (uint)outliers.MaxEjectionTime.TotalMilliseconds,
        MaxEjectionPercent = (uint)(outliers.MaxEjectionPercent ?? OutlierDetection.BaseEjectionPercent),
        MaxEjectionPercentExplicit = outliers.MaxEjectionPercent is not null,
    };

    public static OutlierDetection Read(ResourceFields fields, V1.OutlierDetection? wire) => wire is null ? OutlierDetection.Default : new OutlierDetection
    {
        Interval = fields.Milliseconds("outlier_detection.interval_ms", wire.IntervalMs),
        ConsecutiveFailures = fields.Number("outlier_detection.consecutive_failures", wire.ConsecutiveFailures, 0, MaxCount),
        ConsecutiveGatewayFailures = fields.Number("outlier_detection.consecutive_gateway_failures", wire.ConsecutiveGatewayFailures, 0, MaxCount),
        ConsecutiveLocalFailures = fields.Number("outlier_detection.consecutive_local_failures", wire.ConsecutiveLocalFailures, 0, MaxCount),
        SuccessRateDeviationPercent = fields.Number("outlier_detection.success_rate_deviation_percent", wire.SuccessRateDeviationPercent, 0, MaxCount),
        FailurePercent = fields.Number("outlier_detection.failure_percent", wire.FailurePercent, 0, 100),
        WindowSuccessPercent = fields.Number("outlier_detection.window_success_percent", wire.WindowSuccessPercent, 0, 100),
        EnforcingPercent = fields.Number("outlier_detection.enforcing_percent", wire.EnforcingPercent, 0, 100),
        BaseEjectionTime = fields.Milliseconds("outlier_detection.base_ejection_ms", wire.BaseEjectionMs),
        MaxEjectionTime = fields.Milliseconds("outlier_detection.max_ejection_ms", wire.MaxEjectionMs),
        MaxEjectionPercent = wire is { MaxEjectionPercent: OutlierDetection.BaseEjectionPercent, MaxEjectionPercentExplicit: false }
            ? null
            : fields.Number("outlier_detection.max_ejection_percent", wire.MaxEjectionPercent, 0, 100),
    };

    public static V1.CircuitLimits? ToWire(CircuitLimits limits)
    {
        if (limits == CircuitLimits.None)
        {
            return null;
        }

        var wire = new V1.CircuitLimits { AdaptiveConcurrency = limits.AdaptiveConcurrency };
        if (limits.MaxConnections is { } connections)
        {
            wire.MaxConnections = (uint)connections;
        }

        if (limits.MaxPendingRequests is { } pending)
        {
            wire.MaxPendingRequests = (uint)pending;
        }

        if (limits.MaxConcurrentRequests is { } requests)
        {
            wire.MaxConcurrentRequests = (uint)requests;
        }

        return wire;
    }

    public static CircuitLimits Read(ResourceFields fields, V1.CircuitLimits? wire) => wire is null ? CircuitLimits.None : new CircuitLimits
    {
        MaxConnections = wire.HasMaxConnections ? fields.Number("limits.max_connections", wire.MaxConnections, 0, int.MaxValue) : null,
        MaxPendingRequests = wire.HasMaxPendingRequests ? fields.Number("limits.max_pending_requests", wire.MaxPendingRequests, 0, int.MaxValue) : null,
        MaxConcurrentRequests =
            wire.HasMaxConcurrentRequests ? fields.Number("limits.max_concurrent_requests", wire.MaxConcurrentRequests, 0, int.MaxValue) : null,
        AdaptiveConcurrency = wire.AdaptiveConcurrency,
    };

    public static V1.ActiveHealthCheck? ToWire(ActiveHealthCheck? check) => check is null ? null : new V1.ActiveHealthCheck
    {
        Kind = (V1.ActiveHealthCheck.Types.Kind)check.Kind,
        Target = check.Target,
        IntervalMs = (uint)check.Interval.TotalMilliseconds,
        TimeoutMs = (uint)check.Timeout.TotalMilliseconds,
        HealthyThreshold = (uint)check.HealthyThreshold,
        UnhealthyThreshold = (uint)check.UnhealthyThreshold,
    };

    public static ActiveHealthCheck? Read(ResourceFields fields, V1.ActiveHealthCheck? wire)
    {
        if (wire is null)
        {
            return null;
        }

        if (wire.Kind is < V1.ActiveHealthCheck.Types.Kind.Tcp or > V1.ActiveHealthCheck.Types.Kind.Grpc)
        {
            fields.Fail("health_check.kind", $"{(int)wire.Kind} is not supported");
        }

        if (wire.Target.Length > MaxTargetLength || (wire.Kind == V1.ActiveHealthCheck.Types.Kind.Http && !wire.Target.StartsWith('/')))
        {
            fields.Fail("health_check.target", $"must be a path of at most {MaxTargetLength} characters");
        }

        return new ActiveHealthCheck
        {
            Kind = (HealthCheckKind)wire.Kind,
            Target = wire.Target,
            Interval = fields.Milliseconds("health_check.interval_ms", wire.IntervalMs, 100),
            Timeout = fields.Milliseconds("health_check.timeout_ms", wire.TimeoutMs),
            HealthyThreshold = fields.Number("health_check.healthy_threshold", wire.HealthyThreshold, 1, 1000),
            UnhealthyThreshold = fields.Number("health_check.unhealthy_threshold", wire.UnhealthyThreshold, 1, 1000),
        };
    }
}
