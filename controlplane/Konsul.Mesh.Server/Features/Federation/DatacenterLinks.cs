using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Server.Scheduling;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>All that connects this server with other datacenters, put together.</summary>
internal sealed class DatacenterLinks : IRemoteDatacenters, IAsyncDisposable
{
    public const string NamesPath = "/v1/internal/federation/dns";
    private static readonly TimeSpan GreetEvery = TimeSpan.FromSeconds(2);

    /// <summary>Well within the time for which a root is trusted after its last leaf.</summary>
    private static readonly TimeSpan FollowEvery = TimeSpan.FromSeconds(5);

    /// <summary>Between two questions, each of which waits for news.</summary>
    private static readonly TimeSpan FollowRecordsEvery = TimeSpan.FromMilliseconds(50);

    private readonly IDisposable _observed;
    private readonly ServerCertificate _certificate;
    private readonly RequestForwarder _forwarder;
    private readonly List<PeriodicTask> _tasks = [];

    public DatacenterLinks(
        ServerSettings settings, ReplicatedState state, ServerCertificate certificate, AgentTokens tokens, MetricRegistry metrics,
        TimeProvider time, ILogger<DatacenterLinks> log, CancellationToken closing)
    {
        _certificate = certificate;
        Directory = new DatacenterDirectory(settings.Datacenter, time);
        Directory.NamesChanged += () => state.Store.Touch(Topic.Remote("", ""));
        Client = new DatacenterClient(Directory, certificate);
        _forwarder = new RequestForwarder(Directory, Client, tokens, closing);
        Services = new RemoteServices(Directory, Client, state.Store, time, log);
        Proof = new TrustProof(settings.JoinToken, settings.AclEnabled);
        Greeter = new DatacenterProber(state, Directory, Client, settings.RetryJoinWan, time, log);
        _tasks.Add(new PeriodicTask("Failed to probe other datacenters", Greeter.GreetAllAsync, GreetEvery, time, log));
        _observed = metrics.ObservableGauge(
            "konsul.datacenter.up", "", "1 if a server of the remote datacenter is reachable.", ["datacenter"],
            sink => Directory.Others.ToList().ForEach(d => sink.Observe(d.Answers ? 1 : 0, d.Name)));
        if (settings.PrimaryDatacenter == settings.Datacenter)
            return;
        Primary = new PrimaryCaClient(settings, Directory, Proof, time);
        var roots = new PrimaryRootsReplicator(state, Primary, time, log);
        _tasks.Add(new PeriodicTask("Failed to replicate CA roots from the primary datacenter", roots.FollowAsync, FollowEvery, time, log));
        Records = new PrimaryReplicator(state, Directory, Client, settings.PrimaryDatacenter, time);
        _tasks.Add(new PeriodicTask(
            "Failed to replicate config entries and ACLs from the primary datacenter", Records.FollowAsync, FollowRecordsEvery, time, log));
    }

    public DatacenterDirectory Directory { get; }

    public DatacenterClient Client { get; }

    public RemoteServices Services { get; }

    public TrustProof Proof { get; }

    public DatacenterProber Greeter { get; }

    /// <summary>Null in the primary datacenter, which is any that names no other.</summary>
    public PrimaryCaClient? Primary { get; }

    /// <summary>Null in the primary datacenter.</summary>
    public PrimaryReplicator? Records { get; }

    public string? PrimaryName => Primary?.Primary;

    public IEnumerable<string> Names => Directory.Names;

    public Task ForwardAsync(ApiContext context, string datacenter) => _forwarder.SendAsync(context, datacenter);

    /// <summary>Passes a DNS message on.</summary>
    /// <returns>The answer; null when there is none in time.</returns>
    public async Task<byte[]?> AskNameAsync(string datacenter, ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        try
        {
            using var answer = await Client.SendAsync(
                datacenter, server => new HttpRequestMessage(HttpMethod.Post, $"https://{server}{NamesPath}") { Content = new ReadOnlyMemoryContent(query) },
                cancellationToken).ConfigureAwait(false);
            return await DatacenterClient.ReadAsync(answer, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ApiException or HttpRequestException or IOException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>The datacenter whose server asks; null for anybody else.</summary>
    public string? ServerOf(HttpContext http) => _certificate.ServerOf(http.Connection.ClientCertificate);

    /// <summary>This server has a certificate.</summary>
    public void Start() => _tasks.ForEach(r => r.Start());

    public async ValueTask DisposeAsync()
    {
        foreach (var task in _tasks)
            await task.DisposeAsync().ConfigureAwait(false);
        await Services.DisposeAsync().ConfigureAwait(false);
        _observed.Dispose();
        Primary?.Dispose();
        Client.Dispose();
    }
}
