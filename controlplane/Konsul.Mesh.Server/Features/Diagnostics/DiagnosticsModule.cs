using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Autopilot;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Database;
using Konsul.Mesh.Server.Features.Diagnostics.Refusals;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Features.NodeAgents;
using Konsul.Mesh.Server.Features.Storage;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>Explains failed calls and checks the cluster.</summary>
internal sealed class DiagnosticsModule(
    ServerContext server, DiscoveryService discovery, ServerCertificate certificate, StorageModule storage, ProviderHealth providers,
    DatabaseProbe databases)
{
    private readonly RecentRefusals _refusals = new(server.Time);

    public MisdirectedClients Misdirected { get; } = new(server.Time);

    public AgentConditions Agents { get; } = new(server.Time);

    public OutdatedClients Outdated => field ??= new(server.State, _refusals, server.Logger<OutdatedClients>());

    public void WatchRefusals(ApiMiddleware api, CallerIdentity callers)
    {
        var recorder = new RefusalRecorder(_refusals, server.Acl, certificate, server.Datacenter);
        api.Failed += recorder.OnApiError;
        callers.Refused += recorder.OnProxyRefused;
        certificate.ClientRefused += recorder.OnCertificateRefused;
    }

    /// <param name="reportOf">Gives a rollout without the evidence that a token may not read.</param>
    public void Map(
        TrafficStore traffic, DatacenterLinks links, Func<CancellationToken, Task<ClusterHealth>> health,
        Func<Rollout, RequestAccess, RolloutReport> reportOf)
    {
        var (state, time, own) = (server.State, server.Time, server.Parts.Logging.Conditions);
        var statuses = new StatusCollector(
            state, discovery, certificate, Misdirected, server.Shedder.Record, storage.Read, providers, () => server.Peers, time)
        {
            Refusals = _refusals,
            Conditions = () => [.. own.Lasting.Select(condition => AgentConditions.ToWire(condition, agent: "")), .. Agents.Recent],
        };
        server.Map(new DiagnosticsEndpoints(
            state, statuses, traffic, links, discovery, server.Settings.Ca, server.Security, health, providers, databases, reportOf, time));
        server.Map(new PlatformReportEndpoints(state, time));
        server.PeerCalls.Add(PeerCallKind.GetStatus, statuses.OnCall);
    }
}
