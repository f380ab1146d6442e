using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Acl;

/// <summary>A server that allows nothing by default, and tokens by their rules. What it holds is called <see cref="Marked"/>, whatever it is.</summary>
public sealed class AclServer : IAsyncLifetime
{
    public const string Root = "2a5f1f0a-6c43-4d0e-9b7e-6f6a7f7e8d11";
    public const string Marked = "marked";
    private static readonly UriCreationOptions AsWritten = new() { DangerousDisablePathAndQueryCanonicalization = true };
    private int _policies;

    internal TestServer Server { get; set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Server = await TestServer.StartAsync(change: s => s with { ManagementToken = Root, Dns = DnsTests.Options });
        await PrepareAsync();
    }

    public ValueTask DisposeAsync() => Server.DisposeAsync();

    /// <summary>Creates the resources that requests target, or recreates them after a deletion.</summary>
    internal async Task<IReadOnlyDictionary<string, string>> PrepareAsync()
    {
        await MustAsync("PUT", "/v1/catalog/register", """{"Node":"marked","Address":"10.9.9.9","Service":{"Service":"marked","Port":1}}""");
        await MustAsync("PUT", "/v1/agent/service/register", """{"Name":"marked","Port":1,"Check":{"TTL":"1h","Status":"passing"},"Connect":{"SidecarService":{}}}""");
        await MustAsync("PUT", "/v1/kv/marked", "marked value");
        await MustAsync("PUT", "/v1/event/fire/marked");
        await MustAsync("PUT", "/v1/config", """{"Kind":"service-defaults","Name":"marked","Protocol":"http"}""");
        await MustAsync("PUT", "/v1/connect/intentions/exact?source=apart&destination=marked", """{"Action":"allow"}""");
        await AsAsync(Root, "POST", "/v3/lease/grant", """{"ID":"7","TTL":"3600"}""");
        await AsAsync(Root, "POST", "/v1/query", """{"Name":"marked","Service":{"Service":"marked"}}""");
        var intention = await MustAsync("GET", "/v1/connect/intentions/exact?source=apart&destination=marked");
        var query = (await MustAsync("GET", "/v1/query")).Json.EnumerateArray().First(q => q.GetProperty("Name").GetString() == Marked);
        var session = await MustAsync("PUT", "/v1/session/create", """{"Name":"marked"}""");
        return new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["{intention}"] = intention.Json.GetProperty("ID").GetString()!,
            ["{query}"] = query.GetProperty("ID").GetString()!,
            ["{session}"] = session.Json.GetProperty("ID").GetString()!,
        };
    }

    /// <summary>The secret of a new token with these rules.</summary>
    internal async Task<string> TokenAsync(string rules) => (await NewTokenAsync(rules)).Secret;

    internal async Task<string> IdentityAsync(string service) =>
        (await MustAsync("PUT", "/v1/acl/token", $$"""{"ServiceIdentities":[{"ServiceName":"{{service}}"}]}""")).Json.Text("SecretID");

    internal async Task<(string Secret, string Accessor, string Policy)> NewTokenAsync(string rules)
    {
        rules = rules.Length > 0 ? rules : "{}";
        var made = await MustAsync("PUT", "/v1/acl/policy", new JsonObject { ["Name"] = $"policy-{Interlocked.Increment(ref _policies)}", ["Rules"] = rules }.ToJsonString());
        var policy = made.Json.GetProperty("ID").GetString()!;
        var token = (await MustAsync("PUT", "/v1/acl/token", $$"""{"Policies":[{"ID":"{{policy}}"}]}""")).Json;
        return (token.GetProperty("SecretID").GetString()!, token.GetProperty("AccessorID").GetString()!, policy);
    }

    internal async Task<Reply> MustAsync(string method, string path, string? body = null)
    {
        var reply = await AsAsync(Root, method, path, body);
        Assert.True(reply.Status == HttpStatusCode.OK, $"{method} {path}: {(int)reply.Status} {reply.Text}");
        return reply;
    }

    /// <summary>The head of an answer, and its body unless that never ends.</summary>
    internal async Task<Reply> AsAsync(
        string? token, string method, string path, string? body = null, params (string Name, string Value)[] headers)
    {
        var url = new Uri(path[0] == '/' ? Server.Client.BaseAddress!.GetLeftPart(UriPartial.Authority) + path : path, AsWritten);
        using var request = new HttpRequestMessage(new HttpMethod(method), url);
        if (body is not null)
            request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
        if (token is not null)
            request.Headers.Add("X-Consul-Token", token);
        foreach (var (name, value) in headers)
            request.Headers.Add(name, value);
        using var response = await Server.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        var endless = response.Content.Headers.ContentLength is null
            && url.AbsolutePath is "/v1/agent/monitor" or "/v1/agent/metrics/stream" or "/v3/watch";
        var bytes = endless ? [] : await response.Content.ReadAsByteArrayAsync();
        var all = response.Headers.Concat(response.Content.Headers).ToDictionary(h => h.Key, h => string.Join(",", h.Value), StringComparer.OrdinalIgnoreCase);
        return new Reply(response.StatusCode, bytes, all);
    }

    internal async Task<byte[]> ResolveAsync(string name, byte type)
    {
        byte[] query =
        [
            0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0,
            .. name.Split('.').SelectMany(l => (byte[])[(byte)l.Length, .. Encoding.ASCII.GetBytes(l)]), 0, 0, type, 0, 1,
        ];
        using var timeout = new CancellationTokenSource(Eventually.DefaultTimeout);
        using var client = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        await client.SendAsync(query, Server.Server.Dns!, timeout.Token);
        return (await client.ReceiveAsync(timeout.Token)).Buffer;
    }
}
