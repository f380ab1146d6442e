using System.Text.Json;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Autopilot;

/// <summary><c>/v1/operator/autopilot/*</c>: autopilot configuration and server health.</summary>
internal sealed class AutopilotEndpoints(ReplicatedState state, Func<CancellationToken, Task<ClusterHealth>> health) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/operator/autopilot/configuration")
            .Get(RouteRule.Read(AclResource.Operator), ConfigurationAsync).Put(RouteRule.Write(AclResource.Operator), ConfigureAsync),
        new ApiRoute("/v1/operator/autopilot/health").Get(RouteRule.Read(AclResource.Operator), HealthAsync),
        new ApiRoute("/v1/operator/autopilot/state").Get(RouteRule.Read(AclResource.Operator), StateAsync),
    ];

    private async Task ConfigurationAsync(ApiContext context)
    {
        if (context.Read.Consistency != "stale")
            await state.BarrierAsync(context.Aborted);
        var config = state.View.Cluster.Autopilot;
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteBoolean("CleanupDeadServers", config.CleanupDeadServers);
            w.WriteDuration("LastContactThreshold", config.LastContactThreshold);
            w.WriteNumber("MaxTrailingLogs", config.MaxTrailingLogs);
            w.WriteNumber("MinQuorum", config.MinQuorum);
            w.WriteDuration("ServerStabilizationTime", config.ServerStabilizationTime);
            w.WriteString("RedundancyZoneTag", "");
            w.WriteBoolean("DisableUpgradeMigration", false);
            w.WriteString("UpgradeVersionTag", "");
            w.WriteIndexes(config.CreateIndex, config.ModifyIndex);
            w.WriteEndObject();
        });
    }

    private async Task ConfigureAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(AutopilotRequest.Shape);
        var result = await state.ProposeAsync(new SetAutopilot { Config = body.Config, Cas = CasParameter.Of(context.Query) }, context.Aborted);
        await context.BoolAsync(result.CasHeld);
    }

    private async Task HealthAsync(ApiContext context)
    {
        var shown = await health(context.Aborted);
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteBoolean("Healthy", shown.IsHealthy);
            w.WriteNumber("FailureTolerance", shown.FailureTolerance);
            w.WriteStartArray("Servers");
            foreach (var server in shown.Servers)
                Write(w, server);
            w.WriteEndArray();
            w.WriteEndObject();
        }, shown.IsHealthy ? 200 : 429);
    }

    private async Task StateAsync(ApiContext context)
    {
        var shown = await health(context.Aborted);
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteBoolean("Healthy", shown.IsHealthy);
            w.WriteNumber("FailureTolerance", shown.FailureTolerance);
            w.WriteNumber("OptimisticFailureTolerance", shown.FailureTolerance);
            w.WriteString("Leader", shown.Servers.FirstOrDefault(s => s.IsLeader) is { } leader ? leader.Id : "");
            w.WriteStrings("Voters", shown.Servers.Where(s => s.IsVoter).Select(s => s.Id));
            w.WriteStartObject("Servers");
            foreach (var server in shown.Servers)
            {
                w.WritePropertyName(server.Id);
                WriteState(w, server);
            }

            w.WriteEndObject();
            w.WriteEndObject();
        });
    }

    /// <summary>Writes a server for the health endpoint.</summary>
    private static void Write(Utf8JsonWriter w, ServerHealth server)
    {
        w.WriteStartObject();
        WriteCommon(w, server);
        w.WriteString("SerfStatus", NodeStatus(server));
        w.WriteBoolean("Leader", server.IsLeader);
        w.WriteBoolean("Voter", server.IsVoter);
        w.WriteEndObject();
    }

    /// <summary>Writes a server for the state endpoint, which uses different field names and a single role field.</summary>
    private static void WriteState(Utf8JsonWriter w, ServerHealth server)
    {
        w.WriteStartObject();
        WriteCommon(w, server);
        w.WriteString("NodeStatus", NodeStatus(server));
        w.WriteString("Status", server.IsLeader ? "leader" : server.IsVoter ? "voter" : "non-voter");
        w.WriteStartObject("Meta");
        w.WriteEndObject();
        w.WriteString("NodeType", "voter");
        w.WriteEndObject();
    }

    private static string NodeStatus(ServerHealth server) => server.SinceContact is null || !server.IsHealthy ? "failed" : "alive";

    private static void WriteCommon(Utf8JsonWriter w, ServerHealth server)
    {
        w.WriteString("ID", server.Id);
        w.WriteString("Name", server.Name);
        w.WriteString("Address", server.Address);
        w.WriteString("Version", server.Version);
        w.WriteDuration("LastContact", server.SinceContact ?? TimeSpan.FromTicks(-1));
        w.WriteNumber("LastTerm", server.LastTerm);
        w.WriteNumber("LastIndex", server.LastIndex);
        w.WriteBoolean("Healthy", server.IsHealthy);
        w.WriteTime("StableSince", server.StableSince);
    }
}
