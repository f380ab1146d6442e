using System.Net;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Federation;

/// <summary>Directly federated servers of dc1, dc2 and so on, which can be stopped and started again on the same ports.</summary>
internal sealed class Datacenters(Func<ServerSettings, ServerSettings> change) : IAsyncDisposable
{
    private readonly Dictionary<int, TestServer> _running = [];
    private readonly Dictionary<int, (string Directory, int Port)> _places = [];

    public TestServer this[int number] => _running[number];

    public static async Task<Datacenters> StartAsync(int count, Func<ServerSettings, ServerSettings>? change = null)
    {
        var all = new Datacenters(change ?? (settings => settings));
        foreach (var number in Enumerable.Range(1, count))
            await all.StartOneAsync(number);
        foreach (var number in Enumerable.Range(1, count))
        {
            await all.UntilCurrentAsync(number, count);
            await Eventually.TrueAsync(
                () => FederationJson.Datacenters.Ids(all[number].Server.State).Count() == count - 1, () => "the others are not stored yet");
        }

        return all;
    }

    public async Task StartOneAsync(int number)
    {
        _places.TryAdd(number, (TestServer.NewDirectory(), FreePorts.Next()));
        _running[number] = await TestServer.StartAsync(directory: _places[number].Directory, change: s => change(Configure(s)));

        ServerSettings Configure(ServerSettings settings) => settings with
        {
            NodeName = $"node-{number}",
            Datacenter = $"dc{number}",
            PrimaryDatacenter = "dc1",
            Grpc = new("127.0.0.1", _places[number].Port),
            RetryJoinWan = number == 1 ? [] : [new("127.0.0.1", _places[1].Port)],
        };
    }

    public async Task StopAsync(int number)
    {
        await _running[number].DisposeAsync();
        _running.Remove(number);
    }

    /// <summary>Until one datacenter sees so many as up to date.</summary>
    public Task UntilCurrentAsync(int number, int count) => Eventually.HoldsAsync("all are current", async () =>
    {
        await Task.Delay(100);
        var status = await this[number].GetAsync("/v1/operator/replication");
        var current = status.Json.GetProperty("Datacenters").EnumerateArray().Count(d => d.GetProperty("State").GetString() == "ok");
        return current == count ? null : status.Text;
    });

    /// <summary>Repeats a failover while it takes dc1 for alive or, on a busy machine, a running datacenter for dead.</summary>
    public async Task<Reply> FailOverAsync(int to, string options = "")
    {
        Reply? reply = null;
        string[] transient = ["still responds", .. _running.Keys.Select(number => $"dc{number} is unreachable")];
        await Eventually.HoldsAsync("it is known who is alive", async () =>
        {
            await Task.Delay(100);
            reply = await this[to].PutAsync($"/v1/operator/failover?from=dc1&to=dc{to}{options}");
            return transient.Any(reply.Text.Contains) ? reply.Text : null;
        });
        return reply!;
    }

    /// <summary>Repeats a request until it is refused for this reason.</summary>
    public Task UntilRefusedAsync(int number, string method, string path, string reason) => Eventually.HoldsAsync(reason, async () =>
    {
        await Task.Delay(100);
        var reply = await this[number].SendAsync(method, path);
        return reply.Status == HttpStatusCode.Conflict && reply.Text.Contains(reason, StringComparison.Ordinal) ? null : reply.Text;
    });

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _running.Values)
            await server.DisposeAsync();
        foreach (var (directory, _) in _places.Values)
            Directory.Delete(Path.GetDirectoryName(directory)!, recursive: true);
    }
}
