using Konsul.Mesh.Api.ConsulAgent;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.ConsulAgent;

/// <summary>Translates <c>config_entries.bootstrap</c> and <c>autopilot</c>, which seed the cluster's state.</summary>
internal static class InitialStateTranslator
{
    private const string Bootstrap = "config_entries.bootstrap";

    /// <exception cref="StartupException">Usage (64).</exception>
    public static InitialState Translate(AgentConfig config, List<ConfigEntry> entries)
    {
        if (entries.GroupBy(e => $"{e.Kind}/{e.Name}").FirstOrDefault(same => same.Count() > 1) is { } duplicate)
            throw config.Error(Bootstrap, $"{Bootstrap}: {duplicate.Key} is defined more than once");
        var isSecondary = config.NonEmpty("primary_datacenter") is { } primary
            && !primary.Equals(config.Text("datacenter") ?? "dc1", StringComparison.OrdinalIgnoreCase);

        // As in Consul, a secondary datacenter replicates its config entries from the primary instead.
        if (config.Has(Bootstrap) && isSecondary)
            config.Ignore(Bootstrap);
        return new InitialState(isSecondary ? [] : [.. entries.OrderBy(EntryOrder.Of)], Autopilot(config))
        {
            CreatedAt = TimeProvider.System.GetUtcNow(),
        };
    }

    private static AutopilotConfig? Autopilot(AgentConfig config)
    {
        var defaults = new AutopilotConfig();
        var wanted = new AutopilotConfig
        {
            CleanupDeadServers = config.Flag("autopilot.cleanup_dead_servers") ?? defaults.CleanupDeadServers,
            LastContactThreshold = config.Duration("autopilot.last_contact_threshold") ?? defaults.LastContactThreshold,
            MaxTrailingLogs = Count(config, "autopilot.max_trailing_logs") ?? defaults.MaxTrailingLogs,
            MinQuorum = Count(config, "autopilot.min_quorum") ?? defaults.MinQuorum,
            ServerStabilizationTime = config.Duration("autopilot.server_stabilization_time") ?? defaults.ServerStabilizationTime,
        };
        return wanted == defaults ? null : wanted;
    }

    private static uint? Count(AgentConfig config, string path) =>
        config.Number(path) is not { } count ? null : count >= 0 ? (uint)count : throw config.Error(path, $"{path} must not be negative");
}
