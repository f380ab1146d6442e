using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>The heartbeats that this server received lately. The leader collects them; they never enter the log. Thread-safe.</summary>
public sealed class Heartbeats(PresenceSet presence, FleetPace pace)
{
    private static readonly TimeSpan AgentInterval = TimeSpan.FromSeconds(2);

    /// <summary>Added to the time between two heartbeats, so that a healthy sender is always present.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    public static ProxyKey KeyOf(HealthCheck check) => new(check.Node, LivenessChecks.AppCheckPrefix + check.ServiceId);

    public void Record(HealthCheck check) => presence.Renew(
        KeyOf(check), Margin + (check.ServiceId.Length == 0 ? AgentInterval : pace.KeepaliveInterval + pace.ReconnectSpread));
}
