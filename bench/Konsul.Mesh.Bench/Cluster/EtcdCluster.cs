using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Cluster;

/// <summary>Three members of Debian's etcd-server with default settings and no TLS, called over gRPC, its fastest API.</summary>
internal sealed class EtcdCluster : IStoreCluster
{
    private readonly EtcdMember[] _members = EtcdMember.Create(IStoreCluster.Servers);
    private readonly RequestFiles _requests;

    private EtcdCluster(RequestFiles requests) => _requests = requests;

    public string Name => "etcd";

    public string Settings => "Debian's etcd-server with default settings, no TLS between servers, gRPC over HTTP/2 without TLS";

    public IEnumerable<int> Pids => _members.Select(member => member.Process.Id);

    public static async Task<EtcdCluster> StartAsync(RequestFiles requests, TimeProvider time, CancellationToken cancel)
    {
        var cluster = new EtcdCluster(requests);
        try
        {
            Array.ForEach(cluster._members, member => member.Start());
            foreach (var member in cluster._members)
            {
                await Http.WaitForAsync(member.Process, new Uri(member.Address, "health"), TimeSpan.FromSeconds(30), time, cancel);
            }

            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public async Task<int> LeaderAsync(CancellationToken cancel)
    {
        for (var i = 0; i < IStoreCluster.Servers; i++)
        {
            var status = await StatusAsync(i, cancel);
            if ((string?)status["leader"] == (string?)status["header"]?["member_id"])
            {
                return i;
            }
        }

        throw new BenchException("etcd: no leader");
    }

    public StoreTarget Write(int server) => Call(server, "Put", _requests.Put);

    public StoreTarget Read(int server) => Call(server, "Range", _requests.Range);

    public async Task<long> WritesAsync(CancellationToken cancel) =>
        long.Parse((string)(await StatusAsync(0, cancel))["header"]!["revision"]!, CultureInfo.InvariantCulture);

    public async ValueTask DisposeAsync()
    {
        foreach (var member in _members)
        {
            await member.DisposeAsync();
        }
    }

    private async Task<JsonNode> StatusAsync(int server, CancellationToken cancel)
    {
        using var answer = await Http.Client.PostAsJsonAsync($"{_members[server].Endpoint}/v3/maintenance/status", new { }, cancel);
        return await answer.Content.ReadFromJsonAsync<JsonNode>(cancel) ?? throw new BenchException("etcd returned no status");
    }

    private StoreTarget Call(int server, string method, string body) => new(
        new Uri($"{_members[server].Endpoint}/etcdserverpb.KV/{method}"),
        ["-d", body, "-H", "content-type: application/grpc", "-H", "te: trailers"]);
}
