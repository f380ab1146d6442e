using System.Net.Http.Json;
using System.Text.Json;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>One real etcd member with a data directory of its own; may be killed, paused and started again on the same ports.</summary>
public sealed class EtcdMember : IAsyncDisposable
{
    private const int ClientPort = 2379;
    private const int PeerPort = 2380;

    /// <summary>Selects the log format that <see cref="WaitUntilReadyAsync"/> reads.</summary>
    private static readonly string[] Logger = ["--logger", "zap"];

    private readonly TemporaryFolder _data = new();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(1) };
    private readonly Site _site;
    private readonly string[] _flags;
    private readonly string _name;
    private ProgramProcess? _process;

    private EtcdMember(string name, Site site, string endpoint, string[] flags) =>
        (_name, _site, Endpoint, _flags) = (name, site, endpoint, flags);

    /// <summary>For clients.</summary>
    public string Endpoint { get; }

    public Uri Address => new(Endpoint);

    public ProgramProcess Process => _process ?? throw new InvalidOperationException($"etcd {_name} was not started.");

    /// <summary>Null where etcd is not installed.</summary>
    public static string? Program => Programs.Find("etcd");

    /// <summary>One member at each site, together one etcd; returns when all serve.</summary>
    public static Task<EtcdMember[]> StartAsync(params IReadOnlyList<Site> sites) =>
        StartAsync(Create([.. sites.Select(site => (site, ClientPort, PeerPort))], "http", Logger));

    /// <summary>A cluster on free ports of 127.0.0.1; returns when all members serve.</summary>
    public static Task<EtcdMember[]> StartAsync(int count, string scheme, string[] flags) =>
        StartAsync(Create(count, scheme, [.. Logger, .. flags]));

    /// <summary>The members of a cluster on free ports of 127.0.0.1, not started.</summary>
    public static EtcdMember[] Create(int count, string scheme = "http", params string[] flags) =>
        Create([.. Enumerable.Range(0, count).Select(_ => (new Site("127.0.0.1"), FreePorts.Next(), FreePorts.Next()))], scheme, flags);

    private static EtcdMember[] Create((Site Site, int Client, int Peer)[] members, string scheme, string[] flags)
    {
        var peers = Array.ConvertAll(members, m => $"http://{m.Site.At(m.Peer)}");
        var cluster = string.Join(',', peers.Select((peer, i) => $"m{i}={peer}"));
        return [.. members.Select((m, i) => new EtcdMember($"m{i}", m.Site, $"{scheme}://{m.Site.At(m.Client)}",
            ["--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i], "--initial-cluster", cluster, .. flags]))];
    }

    private static async Task<EtcdMember[]> StartAsync(EtcdMember[] members)
    {
        try
        {
            Array.ForEach(members, m => m.Start());
            foreach (var member in members)
            {
                await member.WaitUntilReadyAsync();
            }

            return members;
        }
        catch
        {
            await Task.WhenAll(members.Select(m => m.DisposeAsync().AsTask()));
            throw;
        }
    }

    /// <summary>Whether it believes to lead the others.</summary>
    public async Task<bool> IsLeaderAsync()
    {
        using var answer = await _http.PostAsJsonAsync($"{Endpoint}/v3/maintenance/status", new { });
        var status = await answer.Content.ReadFromJsonAsync<JsonElement>();
        return status.TryGetProperty("leader", out var leader) && leader.GetString() == status.GetProperty("header").GetProperty("member_id").GetString();
    }

    /// <summary>kill -9.</summary>
    public async Task KillAsync()
    {
        Process.Send(Signal.Kill);
        await Process.WaitForExitAsync();
    }

    /// <summary>After <see cref="KillAsync"/>, on what is durable; returns when it serves.</summary>
    public async Task StartAgainAsync()
    {
        await Process.DisposeAsync();
        Start();
        await WaitUntilReadyAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        if (_process is not null)
        {
            _process.Abort();
            await _process.DisposeAsync();
        }

        _data.Dispose();
    }

    public Task WaitUntilReadyAsync() => Process.WaitForLineAsync("serving client traffic");

    public void Start() => _process = _site.Start(
        $"etcd {_name}",
        Program ?? throw new InvalidOperationException("etcd is not installed."),
        [
            "--name", _name, "--data-dir", _data.File("data"),
            "--listen-client-urls", Endpoint, "--advertise-client-urls", Endpoint, .. _flags,
        ]);
}
