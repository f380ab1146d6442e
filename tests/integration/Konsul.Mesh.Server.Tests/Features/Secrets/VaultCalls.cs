using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Secrets;

internal static class VaultCalls
{
    public static Task<Reply> VaultAsync(
        this AclServer acl, string method, string path, string? body = null, string token = AclServer.Root) =>
        acl.Server.SendAsync(method, $"/v1/{path}", body, ("X-Vault-Token", token));

    /// <summary>The response's JSON, after asserting its status.</summary>
    public static async Task<JsonNode> ExpectAsync(this Task<Reply> request, int status)
    {
        var reply = await request;
        Assert.True((int)reply.Status == status, $"expected {status}, got {(int)reply.Status}: {reply.Text}");
        return reply.Body.Length == 0 ? new JsonObject() : JsonNode.Parse(reply.Body)!;
    }

    public static async Task ExpectErrorAsync(this Task<Reply> request, int status, string text) =>
        Assert.Contains(text, (string)(await request.ExpectAsync(status))["errors"]![0]!, StringComparison.Ordinal);

    public static Task PutSecretAsync(this AclServer acl, string path, string fields) =>
        acl.VaultAsync("PUT", $"secret/data/{path}", $$"""{"data":{{fields}}}""").ExpectAsync(200);

    public static async Task<string> ReadSecretAsync(this AclServer acl, string path) =>
        (await acl.VaultAsync("GET", $"secret/data/{path}").ExpectAsync(200))["data"]!["data"]!.ToJsonString();
}
