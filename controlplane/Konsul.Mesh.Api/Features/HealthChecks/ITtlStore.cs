namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Keeps the time of each TTL check's last report across restarts. Thread-safe.</summary>
public interface ITtlStore
{
    /// <summary>Null if unknown.</summary>
    TimeSpan? SinceReport(string checkId);

    void Record(string checkId);

    void Remove(string checkId);
}
