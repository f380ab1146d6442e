using System.Globalization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Wires up this server's federation components.</summary>
internal sealed class DatacenterLinks : IRemoteDatacenters, IAsyncDisposable
{
    public const string NamesPath = "/v1/internal/federation/dns";
    private static readonly TimeSpan ProbeEvery = TimeSpan.FromSeconds(1);

    /// <summary>Well within the time for which a root is trusted after its last leaf.</summary>
    private static readonly TimeSpan RootsEvery = TimeSpan.FromSeconds(2);

    /// <summary>Between two blocking queries, so that a burst of changes shares a round trip.</summary>
    private static readonly TimeSpan ReplicateEvery = TimeSpan.FromMilliseconds(50);

    private readonly IDisposable[] _observed;
    private readonly ServerCertificate _certificate;
    private readonly RequestForwarder _forwarder;
    private readonly DatacenterSpan _span;
    private readonly SignedClient _signed;
    private readonly DirectoryStore _store;
    private readonly ReplicatedState _state;
    private readonly ServerSettings _settings;
    private readonly Func<string, Func<CancellationToken, Task>, TimeSpan, PeriodicTask> _every;
    private readonly List<PeriodicTask> _tasks;

    public DatacenterLinks(
        ServerSettings settings, ReplicatedState state, ClusterSecurity security, ServerCertificate certificate, AgentTokens tokens,
        DatacenterMetrics metrics, TimeProvider time, ILogger<DatacenterLinks> log, CancellationToken closing)
    {
        (_settings, _state, _certificate) = (settings, state, certificate);
        Directory = new DatacenterDirectory(settings.Datacenter, time);
        Directory.NamesChanged += () => state.Store.Touch(Topic.Remote("", ""));
        Client = new DatacenterClient(Directory, certificate, time);
        _forwarder = new RequestForwarder(Directory, Client, tokens, time, closing);
        _span = new DatacenterSpan(Directory, _forwarder, time);
        Services = new RemoteServices(Directory, Client, state.Store, time, log);
        Proof = new TrustProof(settings.JoinToken, () => security.HasAcls);
        _signed = new SignedClient(settings.Datacenter, Proof, time);
        Role = new PrimaryRole(state, settings.Datacenter, settings.PrimaryDatacenter);
        Prober = new DatacenterProber(state, Directory, Client, settings.RetryJoinWan, settings.Wan is not null, time, log);
        Statuses = new StatusClient(state, Directory, _signed, Role, Prober.Write, log);
        state.Features.Secondaries = Features = new DatacenterFeatures(state, Directory, Statuses, Role);
        _store = new DirectoryStore(state, Directory, Services, Statuses);
        Replication = new ReplicationControl(state, security, Directory, Client, Role, time, log);
        _every = (what, round, pause) => new PeriodicTask($"Failed to {what}", round, pause, time, log);
        _tasks =
        [
            _every("probe other datacenters", Prober.ProbeAllAsync, ProbeEvery),
            _every("store the routes to other datacenters", StoreRoutesAsync, ProbeEvery),
            _every("ask other datacenters for their status", c => Statuses.QueryAllAsync("", c), ProbeEvery),
            _every("follow a failover", new PrimaryFence(state, Role, settings.DataDirectory, log).ReconcileAsync, ProbeEvery),
            _every("replicate CA roots from the primary datacenter", new PrimaryRootsReplicator(state, PrimaryCa, time, log)
                .FollowAsync, RootsEvery),
            _every("replicate config entries and ACLs from the primary datacenter", Replication.ReplicateRecordsAsync, ReplicateEvery),
            _every("replicate global keys from the primary datacenter", Replication.ReplicateKeysAsync, ReplicateEvery),
            _every("record the progress of replication", Replication.SaveProgressAsync, ProbeEvery / 2),
        ];
        _observed =
        [
            metrics.ObserveUp(sink => Directory.Others.ToList().ForEach(d => sink.Observe(d.IsReachable ? 1 : 0, d.Name))),
            metrics.ObserveLagLimit(sink =>
            {
                if (Role.Source is not null)
                    sink.Observe(Replication.Config.LagLimit.TotalSeconds, settings.Datacenter);
            }),
        ];
    }

    public DatacenterDirectory Directory { get; }

    public DatacenterClient Client { get; }

    public RemoteServices Services { get; }

    public TrustProof Proof { get; }

    public DatacenterProber Prober { get; }

    public PrimaryRole Role { get; }

    public StatusClient Statuses { get; }

    public DatacenterFeatures Features { get; }

    public ReplicationControl Replication { get; }

    public string? PrimaryName => Role.Latest.Name is var name && name != Role.Own ? name : null;

    public IEnumerable<string> Names => Directory.Names;

    public IEnumerable<(string Datacenter, WanMember Member)> Members =>
        from datacenter in Directory.Others
        from member in Statuses.Last(datacenter.Name)?.Members
            ?? FederationJson.Datacenters.Read(_state.View, datacenter.Name)?.Members ?? []
        select (datacenter.Name, member with { IsAlive = member.IsAlive && datacenter.IsReachable });

    /// <summary>Null in the primary datacenter.</summary>
    public IPrimaryCa? PrimaryCa() =>
        Role.Source is { } primary ? new PrimaryCaClient(primary, Directory, _settings.RetryJoinWan, _signed) : null;

    public Task ForwardAsync(ApiContext context, string datacenter) => _forwarder.SendAsync(context, datacenter);

    public void Span(ApiContext context) => _span.Apply(context);

    public async Task<bool> TryReadGlobalAsync(ApiContext context, string primary)
    {
        var wantsCopy = context.Query.Has("stale");
        if (!wantsCopy && Directory.Find(primary) is { MayBeReachable: true } && await _forwarder.TrySendAsync(context, primary))
            return true;
        var (lag, config) = (Replication.Lag ?? default, Replication.Config);
        if (Replication.Progress is not { HasSynced: true })
            throw ApiException.DatacenterUnreachable($"global keys have not been replicated from {primary} yet");
        if (config.RefuseStaleReads && lag > config.LagLimit)
            throw new ApiException(503, $"The copies of global keys are {lag.TotalSeconds:0} s behind {primary}, more than the lag limit");
        context.ReadsCopies = true;
        context.Http.Response.Headers["X-Konsul-Replication-Lag"] = lag.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);
        if (!wantsCopy)
            context.Warn($"{primary} is unavailable; this is {Role.Own}'s copy of the keys that were written with --global");
        return false;
    }

    /// <summary>
    /// Whether the primary may activate a root. Every secondary is signed again by it at once, so all of them must trust it before. A
    /// secondary's own root needs no such wait, because it is cross-signed.
    /// </summary>
    public async Task<bool> IsTrustedRemotelyAsync(string rootId, CancellationToken cancellation) =>
        Role.Source is not null || (await Statuses.QueryAllAsync(rootId, cancellation)).All(other =>
            other.Status?.TrustsRoot ?? other.Name == Role.Recorded.Replaced);

    /// <summary>Before this server takes writes: recalls the other datacenters and, in the primary, asks whether it still is.</summary>
    public async Task RecallAsync(CancellationToken cancellation)
    {
        _store.Load();
        if (Role.Source is null)
            await Statuses.QueryAllAsync("", cancellation);
    }

    /// <summary>Forwards a DNS query.</summary>
    /// <returns>The answer; null when there is none in time.</returns>
    public async Task<byte[]?> ForwardDnsAsync(string datacenter, ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        try
        {
            using var answer = await Client.SendAsync(
                datacenter, server =>
                    new HttpRequestMessage(HttpMethod.Post, $"https://{server}{NamesPath}") { Content = new ReadOnlyMemoryContent(query) },
                cancellationToken);
            return await DatacenterClient.ReadAsync(answer, cancellationToken);
        }
        catch (Exception e) when (e is ApiException or HttpRequestException or IOException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>The calling server's datacenter; null if the caller is not a server.</summary>
    public string? ServerOf(HttpContext http) => _certificate.ServerOf(http.Connection.ClientCertificate);

    /// <summary>Call once this server has a certificate.</summary>
    public void Start(RootPublisher roots, Func<CaSettings> settings)
    {
        _tasks.Add(_every("change the CA root after a failover", new RootRole(_state, Role, roots, settings).AlignAsync, ProbeEvery));
        _tasks.ForEach(r => r.Start());
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var task in _tasks)
            await task.DisposeAsync();
        _store.Dispose();
        await Services.DisposeAsync();
        Array.ForEach(_observed, o => o.Dispose());
        _signed.Dispose();
        Client.Dispose();
    }

    private Task StoreRoutesAsync(CancellationToken cancellation)
    {
        _store.Load();
        return _store.SaveAsync(cancellation);
    }
}
