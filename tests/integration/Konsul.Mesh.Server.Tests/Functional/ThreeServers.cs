using System.Net;
using System.Text.Json;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>
/// Three servers in this process on real ports and directories, and others that join them. On a busy machine any of them may be held up and another one lead
/// at any time: a test may know who led, not who leads.
/// </summary>
internal sealed class ThreeServers : IAsyncDisposable
{
    private const int RaftPort = 7000;
    private static readonly JoinToken TokenForAcls = JoinToken.Create("a-join-token-for-these-tests");
    private readonly List<Site> _sites = [.. Site.OnLoopback(3)];
    private readonly List<string> _directories = [TestServer.NewDirectory(), TestServer.NewDirectory(), TestServer.NewDirectory()];
    private readonly List<TestServer?> _servers = [null, null, null];

    /// <summary>Whether requests wait for the next leader, however long an election takes, instead of failing after 150 ms without word of a majority.</summary>
    public bool WaitsForLeader { get; init; } = true;

    /// <summary>A running one.</summary>
    public TestServer this[int i] => _servers[i] ?? throw new InvalidOperationException($"Server {i} does not run.");

    public IEnumerable<TestServer> Running => _servers.OfType<TestServer>();

    public string AddressOf(int i) => _sites[i].At(RaftPort);

    public string DirectoryOf(int i) => _directories[i];

    public async ValueTask StartAsync() => await Task.WhenAll(Enumerable.Range(0, 3).Select(i => StartAsync(i)));

    public async Task<TestServer> StartAsync(
        int i, Func<ServerSettings, ServerSettings>? change = null, Action<KonsulServer>? bound = null,
        Func<ServerParts, ServerParts>? around = null)
    {
        var server = await TestServer.StartAsync(directory: _directories[i], bound: bound, around: around, change: s =>
        {
            var settings = s with
            {
                NodeName = $"node-{i}",
                Raft = new HostPort(_sites[i].Address, RaftPort),
                BootstrapExpect = 3,
                RetryJoin = [.. _sites.Select(s => new PeerAddress(s.Address, RaftPort))],
                TuneLog = log => WaitsForLeader ? log with { Timing = LongTimeouts } : log,
            };
            settings = change?.Invoke(settings) ?? settings;
            return settings is { AclEnabled: true, JoinToken: null } ? settings with { JoinToken = TokenForAcls } : settings;
        });
        return (_servers[i] = server)!;
    }

    /// <summary>Starts a server that was not there when the cluster was founded.</summary>
    /// <returns>Its number.</returns>
    public async Task<int> AddAsync(Func<ServerSettings, ServerSettings>? change = null, Action<KonsulServer>? bound = null)
    {
        _sites.AddRange(Site.OnLoopback(1));
        _directories.Add(TestServer.NewDirectory());
        _servers.Add(null);
        await StartAsync(_servers.Count - 1, change, bound);
        return _servers.Count - 1;
    }

    public async Task StopAsync(int i)
    {
        var server = this[i];
        _servers[i] = null;
        await server.DisposeAsync();
    }

    /// <summary>As an operator who gives a server an empty disk.</summary>
    public void Wipe(int i) => Directory.Delete(_directories[i], recursive: true);

    /// <summary>The number of the server that leads.</summary>
    public async Task<int> LeaderAsync()
    {
        var leader = -1;
        await Eventually.HoldsAsync("somebody leads", async () =>
        {
            var text = (await Running.First().GetAsync("/v1/status/leader")).Text;
            leader = _sites.FindIndex(s => text == $"\"{s.At(RaftPort)}\"");
            return leader >= 0 && _servers[leader] is not null;
        });
        return leader;
    }

    /// <summary>The members of the cluster, as one of the servers has them from the leader.</summary>
    public async Task<List<JsonElement>> MembersAsync(int asked) =>
        [.. (await this[asked].UntilAsync("/v1/operator/raft/configuration", _ => true)).Json.GetProperty("Servers").EnumerateArray()];

    /// <summary>The id of a server that runs, as operators write it.</summary>
    public async Task<string> IdOfAsync(int i) =>
        (await MembersAsync(i)).Single(s => s.GetProperty("Address").GetString() == AddressOf(i)).GetProperty("ID").GetString()!;

    /// <summary>
    /// Changes the membership, retrying after a stall or a leader change. If only the response was lost, the retry finds that the removed
    /// server is unknown, or has exited if it received the request.
    /// </summary>
    /// <param name="asked">The server that receives the request.</param>
    /// <param name="method">DELETE or PUT.</param>
    /// <param name="path">Below /v1/operator/raft/.</param>
    public Task ChangeMembersAsync(int asked, string method, string path)
    {
        var begun = false;
        return Eventually.HoldsAsync($"{method} {path} is done", async () =>
        {
            var reply = await this[asked].SendAsync(method, $"/v1/operator/raft/{path}");
            var isUnknown = reply.Text.EndsWith("was not found in the Raft configuration", StringComparison.Ordinal);
            if (reply.Status == HttpStatusCode.OK || (begun && isUnknown) || this[asked].Server.Failed.IsCompleted)
                return null;
            begun |= !isUnknown;
            return $"{(int)reply.Status} {reply.Text}";
        });
    }

    /// <summary>Retries while there is no leader.</summary>
    public Task WriteAsync(int server, string path) =>
        Eventually.HoldsAsync($"{path} is written", async () => (await this[server].PutAsync(path, "x")).Status == HttpStatusCode.OK);

    /// <summary>Until all that run have applied what any of them has now.</summary>
    public async Task CaughtUpAsync()
    {
        var index = Running.Max(s => s.Server.StateIndex);
        await Eventually.HoldsAsync(
            $"all have applied entry {index}", () => Task.FromResult(Running.All(s => s.Server.StateIndex >= index) ? null : string.Join(' ', Running.Select(s => s.Server.StateIndex))));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in Running)
        {
            await server.DisposeAsync();
        }

        foreach (var directory in _directories)
        {
            Directory.Delete(Path.GetDirectoryName(directory)!, recursive: true);
        }
    }

    private static DriverTiming LongTimeouts => new() { NoQuorumTicks = 3000, MaxLeaderlessTicks = 3000 };
}
