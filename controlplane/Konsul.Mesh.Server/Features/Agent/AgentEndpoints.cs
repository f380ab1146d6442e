using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Api.Features.Agent;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Filtering;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Cluster;
using Konsul.Mesh.Server.Features.Coordinates;
using Konsul.Mesh.Server.Features.Sessions;

namespace Konsul.Mesh.Server.Features.Agent;

/// <summary><c>/v1/agent/self</c>, <c>version</c>, <c>host</c> and <c>reload</c>.</summary>
internal sealed class AgentEndpoints(
    ReplicatedState state, ServerIdentity identity, MemberList members, AgentPorts ports, Func<CancellationToken, Task> reload, TimeProvider time) : IEndpoints
{
    private static readonly FilterSchema MemberSchema =
        FilterSchema.Of(new ClusterMember("x", "x", "x", 1, "x", "x", MemberStatusCode.Alive, IsAlone: true), MemberResponse.Write);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/agent/self") { ServesWhileStarting = true }.Get(RouteRule.Read(AclResource.Agent, identity.NodeName), SelfAsync),
        new ApiRoute("/v1/agent/version") { ServesWhileStarting = true }
            .Get(RouteRule.Read(AclResource.Agent, identity.NodeName), ConsulRelease.RespondAsync),
        new ApiRoute("/v1/agent/host") { ServesWhileStarting = true }.Get(RouteRule.Read(AclResource.Operator), HostAsync),
        new ApiRoute("/v1/agent/members").Get(RouteRule.Filtered, MembersAsync),
        new ApiRoute("/v1/agent/reload") { ServesWhileStarting = true }
            .Put(RouteRule.Write(AclResource.Agent, identity.NodeName), ReloadAsync),
    ];

    private Task SelfAsync(ApiContext context) => context.JsonAsync(w =>
    {
        w.WriteStartObject();
        WriteConfig(w);
        WriteDebugConfig(w);
        w.WritePropertyName("Coord");
        CoordinateResponse.WriteCoord(w, CoordinateResponse.OfNode(state.View, identity.NodeName));
        w.WritePropertyName("Member");
        MemberResponse.Write(w, members.Own);
        WriteStats(w);
        w.WriteMap("Meta", identity.Meta);
        SelfResponse.WriteXds(w, ports.Grpc());
        w.WriteEndObject();
    });

    private void WriteConfig(Utf8JsonWriter w)
    {
        w.WriteStartObject("Config");
        SelfResponse.WriteIdentity(w, members.Own, members.PrimaryDatacenter);
        w.WriteBoolean("Server", true);

        // In nanoseconds. Patroni reads it after a TTL is rejected.
        w.WriteNumber("SessionTTLMin", SessionTranslator.MinTtl.Ticks * 100);
        w.WriteEndObject();
    }

    private void WriteDebugConfig(Utf8JsonWriter w)
    {
        w.WriteStartObject("DebugConfig");
        w.WriteString("AdvertiseAddrLAN", identity.Address);

        // Clients use this as the join address, so report the Raft port.
        w.WriteString("SerfAdvertiseAddrLAN", $"tcp://{identity.RaftText}");
        SelfResponse.WriteIdentity(w, members.Own, members.PrimaryDatacenter);
        SelfResponse.WriteListeners(w, identity.HttpPort, ports.Grpc(), ports.Dns());
        w.WriteMap("NodeMeta", identity.Meta);
        w.WriteNumber("ServerPort", identity.RaftPort);
        w.WriteBoolean("EnableRemoteScriptChecks", ports.RunsScripts);
        w.WriteBoolean("ServerMode", true);
        w.WriteEndObject();
    }

    private Task HostAsync(ApiContext context)
    {
        var host = HostReport.Read(time);
        return context.JsonAsync(host.Write);
    }

    /// <summary><c>?wan</c> uses the member names of Consul's WAN pool.</summary>
    private Task MembersAsync(ApiContext context)
    {
        var wan = context.Query.Has("wan");
        var all = (wan ? members.Wan() : members.All().Concat(members.Agents())).Where(m => context.Sees.Node(m.Name))
            .Select(m => wan ? m with { Name = $"{m.Name}.{m.Datacenter}" } : m);
        return FilteredResponse.ListAsync(context, all.ToList(), MemberResponse.Write, MemberSchema);
    }

    private async Task ReloadAsync(ApiContext context)
    {
        await reload(context.Aborted);
        await context.EmptyAsync();
    }

    private void WriteStats(Utf8JsonWriter w)
    {
        var status = state.Log.Status;
        w.WriteStartObject("Stats");
        w.WriteStartObject("agent");
        w.WriteString("check_monitors", "0");
        w.WriteString("services", Text(state.View.Catalog.InstancesOn(identity.NodeName).Count()));
        w.WriteString("checks", Text(state.View.Catalog.Checks(identity.NodeName).Count()));
        w.WriteEndObject();
        w.WriteStartObject("build");
        w.WriteString("version", identity.Version);
        w.WriteEndObject();
        w.WriteStartObject("consul");
        w.WriteString("leader", status.Role == LogRole.Leader ? "true" : "false");
        w.WriteString("leader_addr", state.View.Cluster.Server(status.Leader)?.RaftAddress ?? "");
        w.WriteString("server", "true");
        w.WriteString("known_datacenters", "1");
        w.WriteEndObject();
        w.WriteStartObject("raft");
        w.WriteString("state", status.Role.ToString());
        w.WriteString("term", Text(status.Term));
        w.WriteString("last_log_index", Text(status.LastIndex));
        w.WriteString("applied_index", Text(status.AppliedIndex));
        w.WriteString("num_peers", Text(Math.Max(0, state.View.Cluster.Servers.Count() - 1)));
        w.WriteEndObject();
        w.WriteStartObject("runtime");
        w.WriteString("arch", System.Runtime.InteropServices.RuntimeInformation.ProcessArchitecture.ToString());
        w.WriteString("cpu_count", Text(Environment.ProcessorCount));
        w.WriteString("os", "linux");
        w.WriteString("version", Environment.Version.ToString());
        w.WriteEndObject();
        w.WriteEndObject();
    }

    private static string Text<T>(T number)
        where T : IFormattable => number.ToString(null, CultureInfo.InvariantCulture);
}
