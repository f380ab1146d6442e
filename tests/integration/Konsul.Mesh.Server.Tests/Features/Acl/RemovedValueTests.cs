using System.Net;
using System.Text;

namespace Konsul.Mesh.Server.Tests.Features.Acl;

/// <summary>Who gets a value that was overwritten or deleted.</summary>
public sealed class RemovedValueTests(AclServer acl) : IClassFixture<AclServer>
{
    private const string Reads = """key_prefix "" { policy = "read" }""";

    [Fact]
    public async Task Versions_ForAReader_HaveOnlyTheCurrentValue()
    {
        var reader = await acl.TokenAsync(Reads);
        await acl.MustAsync("PUT", "/v1/kv/rotated", "old");
        await acl.MustAsync("PUT", "/v1/kv/rotated", "new");

        Assert.Equal(["new"], await VersionsAsync("rotated", reader));
        Assert.Equal("new", (await acl.AsAsync(reader, "GET", "/v1/kv/rotated?version=2&raw")).Text);
        Assert.Equal(HttpStatusCode.Forbidden, (await acl.AsAsync(reader, "GET", "/v1/kv/rotated?version=1&raw")).Status);

        await acl.MustAsync("DELETE", "/v1/kv/rotated");
        Assert.Equal(HttpStatusCode.Forbidden, (await acl.AsAsync(reader, "GET", "/v1/kv/rotated?versions")).Status);
        Assert.Equal(["new", "old"], await VersionsAsync("rotated", await acl.TokenAsync("""key "rotated" { policy = "write" }""")));
    }

    [Fact]
    public async Task Purge_ForgetsThePastValues_AndKeepsTheCurrentOne()
    {
        foreach (var key in new[] { "purged/a", "purged/b", "purged/ab", "spared" })
        {
            await acl.MustAsync("PUT", $"/v1/kv/{key}", "old");
            await acl.MustAsync("PUT", $"/v1/kv/{key}", "new");
        }

        await acl.MustAsync("DELETE", "/v1/kv/purged/b");
        var partial = await acl.TokenAsync("""key_prefix "purged/" { policy = "write" } key "purged/b" { policy = "read" }""");
        Assert.Equal(HttpStatusCode.Forbidden, (await acl.AsAsync(partial, "POST", "/v1/kv/purged/?purge&recurse")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await acl.AsAsync(partial, "POST", "/v1/kv/purged/b?purge")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await acl.AsAsync(partial, "DELETE", "/v1/kv/purged/a?purge")).Status);

        Assert.Equal("false", (await acl.MustAsync("POST", "/v1/kv/purged/?purge")).Text);
        Assert.Equal("false", (await acl.MustAsync("POST", "/v1/kv/purged/a?purge&ns=other")).Text);
        Assert.Equal("true", (await acl.MustAsync("POST", "/v1/kv/purged/a?purge")).Text);
        Assert.Equal(["new"], await VersionsAsync("purged/a"));
        Assert.Equal(["new", "old"], await VersionsAsync("purged/ab"));

        await acl.MustAsync("POST", "/v1/kv/purged/?purge&recurse");
        Assert.Equal(HttpStatusCode.NotFound, (await acl.AsAsync(AclServer.Root, "PUT", "/v1/kv/purged/b?rollback=1")).Status);
        Assert.Equal(["new", "old"], await VersionsAsync("spared"));
    }

    [Fact]
    public async Task EtcdWatch_FromAPastRevision_ReplaysRemovedValuesOnlyToWritersAndUntilAPurge()
    {
        var reader = await acl.TokenAsync(Reads);
        await acl.AsAsync(AclServer.Root, "POST", "/v3/watch", """{"create_request":{"key":"eA=="}}""");
        var old = await PutAsync("old");
        var current = await PutAsync("new");

        Assert.Contains(Encoded("old"), await ReplayAsync(AclServer.Root, old));
        Assert.Contains("compact_revision", await ReplayAsync(reader, old));
        Assert.Contains("compact_revision", await ReplayAsync(reader, current, withPrevious: true));
        Assert.Contains(Encoded("new"), await ReplayAsync(reader, current));

        await acl.MustAsync("POST", "/v1/kv/watched?purge");
        Assert.Contains("compact_revision", await ReplayAsync(AclServer.Root, old));

        async Task<ulong> PutAsync(string value)
        {
            await acl.MustAsync("PUT", "/v1/kv/watched", value);
            return (await acl.MustAsync("GET", "/v1/kv/watched")).Json[0].GetProperty("ModifyIndex").GetUInt64();
        }
    }

    [Fact]
    public async Task History_HidesARemovedCredential_WhichARollbackRestores()
    {
        const string Entry = "proxy-defaults/global";
        await WriteAsync("""{"api_token":"hunter2","url":"https://bob:hunter3@db.test"}""");
        await WriteAsync("""{"protocol":"http"}""");

        var history = await acl.AsAsync(null, "GET", $"/v1/mesh/history/{Entry}");

        Assert.Contains("db.test", history.Text);
        Assert.DoesNotContain("hunter", history.Text);
        await acl.MustAsync("POST", $"/v1/mesh/rollback/{Entry}");
        Assert.Contains("hunter2", (await acl.MustAsync("GET", $"/v1/config/{Entry}")).Text);

        Task WriteAsync(string config) =>
            acl.MustAsync("PUT", "/v1/config", $$"""{"Kind":"proxy-defaults","Name":"global","Config":{{config}}}""");
    }

    private static string Encoded(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private async Task<IEnumerable<string>> VersionsAsync(string key, string token = AclServer.Root)
    {
        var versions = (await acl.AsAsync(token, "GET", $"/v1/kv/{key}?versions")).Json.EnumerateArray();
        return versions.Select(version => Encoding.UTF8.GetString(version.GetProperty("Value").GetBytesFromBase64()));
    }

    /// <returns>The message that follows the watch's creation.</returns>
    private async Task<string?> ReplayAsync(string token, ulong revision, bool withPrevious = false)
    {
        var previous = withPrevious ? "true" : "false";
        var watch = $$"""{"create_request":{"key":"{{Encoded("watched")}}","start_revision":"{{revision}}","prev_kv":{{previous}} } }""";
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/watch") { Content = new StringContent(watch) };
        request.Headers.Add("X-Consul-Token", token);
        var cancellation = TestContext.Current.CancellationToken;
        using var response = await acl.Server.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);
        using var messages = new StreamReader(await response.Content.ReadAsStreamAsync(cancellation));
        await messages.ReadLineAsync(cancellation);
        return await messages.ReadLineAsync(cancellation);
    }
}
