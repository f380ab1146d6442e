using System.Net;
using System.Text.Json;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Cluster;

/// <summary>Behind a load balancer, the request after a login reaches a server that may not have applied the token yet.</summary>
public sealed class NewTokenTests
{
    private const int Rounds = 300;

    [Fact]
    public async Task Token_IsKnownToEveryServer_AsSoonAsOneHasIssuedIt()
    {
        var root = Guid.NewGuid().ToString();
        var plan = new ClusterPlan { Options = ["--acl-enabled", "--initial-management-token", root] };
        await using var cluster = await ClusterProcesses.StartAsync(plan);
        using var http = new HttpClient();

        for (var round = 0; round < Rounds; round++)
        {
            var created = await SendAsync(round % cluster.Size, HttpMethod.Put, "/v1/acl/token", root);
            var secret = JsonElement.Parse(created).GetProperty("SecretID").GetString()!;
            var servers = Enumerable.Range(0, cluster.Size);
            var seen = await Task.WhenAll(servers.Select(server => SendAsync(server, HttpMethod.Get, "/v1/acl/token/self", secret)));
            Assert.All(seen, token => Assert.Equal(created, token));
        }

        async Task<string> SendAsync(int server, HttpMethod method, string path, string token)
        {
            using var request = new HttpRequestMessage(method, new Uri(cluster.HttpAddress(server), path));
            request.Headers.Add("X-Consul-Token", token);
            request.Content = method == HttpMethod.Put ? new StringContent("{}") : null;
            using var response = await http.SendAsync(request);
            var body = await response.Content.ReadAsStringAsync();
            Assert.True(response.StatusCode == HttpStatusCode.OK, $"{method} {path} at server {server}: {body}");
            return body;
        }
    }
}
