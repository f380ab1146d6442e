using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>Calls the HTTP API of one server or agent with the management token, or another one.</summary>
public sealed class AdminClient(Uri address, Action throwIfEnded, string token = AdminClient.ManagementToken) : IDisposable
{
    public const string ManagementToken = "5b0f6c1e-3d7a-4c58-9a21-7e4f0b8d2c63";

    public AdminClient(ClusterProcesses cluster, int server)
        : this(cluster.HttpAddress(server), () => cluster.Process(server).ThrowIfEnded())
    {
    }

    public HttpClient Http { get; } = new()
    {
        BaseAddress = address,
        DefaultRequestHeaders = { { "X-Consul-Token", token } },
    };

    public AdminClient WithToken(string secret) => new(Http.BaseAddress!, throwIfEnded, secret);

    public Task<string> GetAsync(string path) => SendAsync(HttpMethod.Get, path);

    public Task<string> PutAsync(string path, string body = "") => SendAsync(HttpMethod.Put, path, body);

    /// <summary>Sends a request and returns one field of the JSON response.</summary>
    public async Task<string> FieldAsync(string field, HttpMethod method, string path, string body = "") =>
        (string)JsonNode.Parse(await SendAsync(method, path, body))![field]!;

    /// <summary>Retries while the cluster has no leader. Any other error fails the test.</summary>
    public async Task<string> SendAsync(HttpMethod method, string path, string body = "", HttpStatusCode expected = HttpStatusCode.OK)
    {
        var (status, text) = (default(HttpStatusCode), "");
        await Eventually.HoldsAsync($"{Http.BaseAddress} handles {method} {path}", async () =>
        {
            throwIfEnded();
            using var request = new HttpRequestMessage(method, path) { Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body)) };
            using var response = await Http.SendAsync(request);
            (status, text) = (response.StatusCode, await response.Content.ReadAsStringAsync());
            return text.StartsWith("No cluster leader", StringComparison.Ordinal) ? text : null;
        });
        Assert.True(status == expected, $"{method} {path} at {Http.BaseAddress}: {(int)status} {text}");
        return text;
    }

    public void Dispose() => Http.Dispose();
}
