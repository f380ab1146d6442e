using Konsul.Mesh.Server.Certificates;
using Konsul.Mesh.Server.Cluster;
using Konsul.Mesh.Server.Http;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.State.Events;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Federation;

/// <summary>All that connects this server with other datacenters, put together.</summary>
internal sealed class DatacenterLinks : IAsyncDisposable
{
    public const string NamesPath = "/v1/internal/federation/dns";
    private static readonly TimeSpan GreetEvery = TimeSpan.FromSeconds(2);

    /// <summary>Well within the time for which a root is trusted after its last leaf.</summary>
    private static readonly TimeSpan FollowEvery = TimeSpan.FromSeconds(5);

    /// <summary>Between two questions, each of which waits for news.</summary>
    private static readonly TimeSpan FollowRecordsEvery = TimeSpan.FromMilliseconds(50);

    private readonly IDisposable _observed;
    private readonly ServerCertificate _certificate;
    private readonly List<Rounds> _rounds = [];

    public DatacenterLinks(ServerSettings settings, ServerParts parts, ReplicatedState state, ServerCertificate certificate, AgentTokens tokens, CancellationToken closing)
    {
        var log = parts.Logging.Factory.CreateLogger<DatacenterLinks>();
        _certificate = certificate;
        Directory = new DatacenterDirectory(settings.Datacenter, parts.Time);
        Directory.NamesChanged += () => state.Store.Touch(Topic.Remote("", ""));
        Client = new DatacenterClient(Directory, certificate);
        Relay = new RequestRelay(Directory, Client, tokens, closing);
        Services = new RemoteServices(Directory, Client, state.Store, parts.Time, log);
        Proof = new TrustProof(settings.JoinToken, settings.AclEnabled);
        Greeter = new DatacenterGreeter(state, Directory, Client, settings.RetryJoinWan, parts.Time, log);
        _rounds.Add(new Rounds("Other datacenters cannot be greeted", Greeter.GreetAllAsync, GreetEvery, parts.Time, log));
        _observed = parts.Metrics.ObservableGauge(
            "konsul.datacenter.up", "", "1 while a server of another datacenter answers.", ["datacenter"],
            sink => Directory.Others.ToList().ForEach(d => sink.Observe(d.Answers ? 1 : 0, d.Name)));
        if (settings.PrimaryDatacenter == settings.Datacenter)
            return;
        Primary = new PrimaryAuthority(settings, Directory, Proof, parts.Time);
        var roots = new PrimaryRoots(state, Primary, parts.Time, log);
        _rounds.Add(new Rounds("The primary datacenter's roots cannot be followed", roots.FollowAsync, FollowEvery, parts.Time, log));
        Records = new PrimaryRecords(state, Directory, Client, settings.PrimaryDatacenter, parts.Time);
        _rounds.Add(new Rounds("The primary datacenter's config entries and tokens cannot be followed", Records.FollowAsync, FollowRecordsEvery, parts.Time, log));
    }

    public DatacenterDirectory Directory { get; }

    public DatacenterClient Client { get; }

    public RequestRelay Relay { get; }

    public RemoteServices Services { get; }

    public TrustProof Proof { get; }

    public DatacenterGreeter Greeter { get; }

    /// <summary>Null in the primary datacenter, which is any that names no other.</summary>
    public PrimaryAuthority? Primary { get; }

    /// <summary>Null in the primary datacenter.</summary>
    public PrimaryRecords? Records { get; }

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
    public void Start() => _rounds.ForEach(r => r.Start());

    public async ValueTask DisposeAsync()
    {
        foreach (var round in _rounds)
            await round.DisposeAsync().ConfigureAwait(false);
        await Services.DisposeAsync().ConfigureAwait(false);
        _observed.Dispose();
        Primary?.Dispose();
        Client.Dispose();
    }
}
