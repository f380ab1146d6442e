using Konsul.Mesh.Api.Json;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Autopilot;

internal sealed class AutopilotRequest
{
    public AutopilotConfig Config { get; private set; } = new();

    public static JsonShape<AutopilotRequest> Shape { get; } = new JsonShape<AutopilotRequest>(() => new AutopilotRequest())
        .Add("CleanupDeadServers", static (ref r, d, p) => d.Config = d.Config with { CleanupDeadServers = JsonValues.Bool(ref r, p) })
        .Add("LastContactThreshold", static (ref r, d, p) => d.Config = d.Config with { LastContactThreshold = JsonValues.Duration(ref r, p) })
        .Add("MaxTrailingLogs", static (ref r, d, p) => d.Config = d.Config with { MaxTrailingLogs = JsonValues.UInt64(ref r, p) })
        .Add("MinQuorum", static (ref r, d, p) => d.Config = d.Config with { MinQuorum = (uint)JsonValues.Count(ref r, p) })
        .Add("ServerStabilizationTime", static (ref r, d, p) => d.Config = d.Config with { ServerStabilizationTime = JsonValues.Duration(ref r, p) })
        .Ignore("RedundancyZoneTag", "DisableUpgradeMigration", "UpgradeVersionTag", "CreateIndex", "ModifyIndex");
}
