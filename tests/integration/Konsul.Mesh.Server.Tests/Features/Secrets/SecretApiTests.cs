using System.Text;
using Konsul.Mesh.Model;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using VaultSharp;
using VaultSharp.Core;
using VaultSharp.V1.AuthMethods.Token;
using VaultSharp.V1.SecretsEngines.KeyValue.V2;

namespace Konsul.Mesh.Server.Tests.Features.Secrets;

public sealed class SecretApiTests(AclServer acl) : IClassFixture<AclServer>
{
    [Fact]
    public async Task VaultSharp_TheLifeOfASecret_WorksUnchanged()
    {
        var settings = new VaultClientSettings($"{acl.Server.Client.BaseAddress}", new TokenAuthMethodInfo(AclServer.Root));
        var kv = new VaultClient(settings).V1.Secrets.KeyValue.V2;
        const string Path = "sharp/db";
        async Task<object> PasswordAsync(int? version = null) => (await kv.ReadSecretAsync(Path, version, "secret")).Data.Data["password"];

        await kv.WriteSecretAsync(Path, new { password = "one", user = "app" }, checkAndSet: 0, "secret");
        var second = await kv.WriteSecretAsync(Path, new { password = "two", user = "app" }, checkAndSet: 1, "secret");
        var patch = new PatchSecretDataRequest { Data = new Dictionary<string, object> { ["password"] = "three" } };
        await kv.PatchSecretAsync(Path, patch, "secret");
        Assert.Equal((2, "one", "three"), (second.Data.Version, $"{await PasswordAsync(1)}", $"{await PasswordAsync()}"));
        Assert.Equal(["db"], (await kv.ReadSecretPathsAsync("sharp", "secret")).Data.Keys);
        Assert.Equal(["password", "user"], (await kv.ReadSecretSubkeysAsync(Path, mountPoint: "secret")).Data.Subkeys.Keys);

        await kv.DeleteSecretAsync(Path, "secret");
        Assert.Equal(404, (await Assert.ThrowsAsync<VaultApiException>(() => PasswordAsync())).StatusCode);
        await kv.UndeleteSecretVersionsAsync(Path, [3], "secret");
        await kv.DestroySecretVersionsAsync(Path, [1], "secret");
        await kv.DeleteSecretVersionsAsync(Path, [2], "secret");
        await kv.WriteSecretMetadataAsync(
            Path, new CustomMetadataRequest { MaxVersion = 5, CustomMetadata = new() { ["team"] = "a" } }, "secret");
        var metadata = (await kv.ReadSecretMetadataAsync(Path, "secret")).Data;
        Assert.Equal((3, 5, "a"), (metadata.CurrentVersion, metadata.MaxVersion, metadata.CustomMetadata["team"]));
        Assert.Equal(
            [(true, false), (false, true), (false, false)], metadata.Versions.Values.Select(v => (v.Destroyed, v.DeletionTime.Length > 0)));

        await kv.DeleteMetadataAsync(Path, "secret");
        await Assert.ThrowsAsync<VaultApiException>(() => kv.ReadSecretMetadataAsync(Path, "secret"));
    }

    [Fact]
    public async Task Put_ConcurrentWriters_EachGetsItsOwnVersion()
    {
        await acl.VaultAsync("PUT", "secret/metadata/race", """{"max_versions":"20"}""").ExpectAsync(204);
        var written = await Task.WhenAll(Enumerable.Range(0, 12).Select(i =>
            acl.VaultAsync("POST", "secret/data/race", $$$"""{"data":{"n":{{{i}}}}}""").ExpectAsync(200)));

        foreach (var (i, response) in written.Index())
            Assert.Equal($$"""{"n":{{i}}}""", await acl.ReadSecretAsync($"race?version={response["data"]!["version"]}"));
    }

    [Fact]
    public async Task Put_CheckAndSet_RefusesAStaleOrMissingVersion()
    {
        await acl.PutSecretAsync("cas", """{"a":"1"}""");
        await acl.VaultAsync("PUT", "secret/metadata/cas", """{"cas_required":true}""").ExpectAsync(204);

        await acl.VaultAsync("PUT", "secret/data/cas", """{"data":{}}""").ExpectErrorAsync(400, "required");
        await acl.VaultAsync("PUT", "secret/data/cas", """{"data":{},"options":{"cas":0}}""").ExpectErrorAsync(400, "did not match");
        Assert.Equal("""{"a":"1"}""", await acl.ReadSecretAsync("cas"));
    }

    [Fact]
    public async Task Patch_NestedFields_FollowsJsonMergePatch()
    {
        await acl.VaultAsync("PATCH", "secret/data/patch", """{"data":{"a":1}}""").ExpectAsync(404);
        await acl.PutSecretAsync("patch", """{"a":{"b":1,"c":2},"d":[1],"e":12345678901234567890.5}""");
        await acl.VaultAsync("PATCH", "secret/data/patch", """{"data":{"a":{"b":null,"x":{"y":null}},"d":[2]}}""").ExpectAsync(200);

        Assert.Equal("""{"a":{"c":2,"x":{}},"d":[2],"e":12345678901234567890.5}""", await acl.ReadSecretAsync("patch"));
    }

    [Fact]
    public async Task State_DroppedDestroyedAndRemovedVersions_LeaveNoCiphertextOrHistory()
    {
        var kv = () => acl.Server.Server.State.Kv;
        int Stored() => Enumerable.Range(1, 12).Sum(v => kv().Versions($"{NamespacedKey.Secrets}values/{v}/gone").Count());
        for (var i = 0; i < 12; i++)
            await acl.PutSecretAsync("gone", """{"a":"plain-value"}""");
        Assert.Equal(10, Stored());
        Assert.DoesNotContain(kv().List(NamespacedKey.Secrets), entry => entry.Value.Span.IndexOf("plain-value"u8) >= 0);

        await acl.VaultAsync("PUT", "secret/destroy/gone", """{"versions":[3,"4",99]}""").ExpectAsync(204);
        await acl.VaultAsync("PUT", "secret/undelete/gone", """{"versions":[3]}""").ExpectAsync(204);
        Assert.Equal(8, Stored());
        Assert.True((bool)(await acl.VaultAsync("GET", "secret/data/gone?version=3").ExpectAsync(404))["data"]!["metadata"]!["destroyed"]!);

        await acl.VaultAsync("DELETE", "secret/metadata/gone").ExpectAsync(204);
        Assert.Equal(0, Stored());
    }

    [Fact]
    public async Task Get_WithAnIndex_ReturnsWhenTheSecretIsRotated()
    {
        await acl.PutSecretAsync("watched", """{"a":"old"}""");
        var index = (await acl.VaultAsync("GET", "secret/data/watched")).Index;
        var watch = acl.ReadSecretAsync($"watched?index={index}");
        await acl.PutSecretAsync("watched", """{"a":"new"}""");

        Assert.Equal("""{"a":"new"}""", await watch);
    }

    [Fact]
    public async Task List_TokenForOneFolder_SeesOnlyWhatItMayRead()
    {
        foreach (var path in new[] { "list/a/x", "list/a/hidden", "list/b/y", "list/c" })
            await acl.PutSecretAsync(path, "{}");
        var token = await acl.TokenAsync("""secret_prefix "list/a/" { policy = "read" } secret "list/a/hidden" { policy = "deny" }""");
        async Task<string> KeysAsync(string path, string with) =>
            (await acl.VaultAsync("LIST", $"secret/metadata/{path}", token: with).ExpectAsync(200))["data"]!["keys"]!.ToJsonString();

        Assert.Equal("""["a/","b/","c"]""", await KeysAsync("list", AclServer.Root));
        Assert.Equal(("""["a/"]""", """["x"]"""), (await KeysAsync("list/", token), await KeysAsync("list/a", token)));
        await acl.VaultAsync("GET", "secret/data/list/a/hidden", token: token).ExpectErrorAsync(403, "secret:read");
        await acl.VaultAsync("GET", "secret/data/list/a/..%2Fc", token: token).ExpectErrorAsync(400, "Invalid secret path");
    }

    [Theory]
    [InlineData("""{"data":{"a":hunter2}}""", "not valid JSON")]
    [InlineData("""{"data":{"a":"hunter2","a":"x"}}""", "duplicate")]
    [InlineData("""{"data":{"a":"hunter2\ud800"}}""", "UTF-8")]
    [InlineData("""{"password":"hunter2"}""", "\"password\" is not supported")]
    [InlineData("""{"data":"hunter2"}""", "must be an object")]
    [InlineData("""["hunter2"]""", "JSON object")]
    [InlineData("", "No data")]
    public async Task Put_BadBody_NamesTheCauseButNotTheValue(string body, string cause)
    {
        var request = acl.VaultAsync("PUT", "secret/data/bad", body);

        await request.ExpectErrorAsync(400, cause);
        Assert.DoesNotContain("hunter2", (await request).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Get_ResponseWrappingIsAskedFor_IsRefusedInsteadOfSentInClear()
    {
        await acl.PutSecretAsync("wrapped", "{}");
        await acl.Server.SendAsync("GET", "/v1/secret/data/wrapped", null, ("X-Vault-Token", AclServer.Root), ("X-Vault-Wrap-TTL", "5m"))
            .ExpectErrorAsync(400, "X-Vault-Wrap-TTL");
    }

    [Theory]
    [InlineData(false, 403)]
    [InlineData(true, 200)]
    public async Task Put_AclsOff_WorksOnlyInDevelopmentMode(bool isDev, int status)
    {
        await using var server = await TestServer.StartAsync(change: s => s with { IsDev = isDev });

        await server.SendAsync("PUT", "/v1/secret/data/a", """{"data":{}}""").ExpectAsync(status);
    }

    [Fact]
    public async Task Deliver_WithoutAMeshCertificate_IsRefused() =>
        Assert.Equal("Secret delivery requires a service's mesh certificate", (await acl.VaultAsync("GET", "mesh/secrets")).Text);

    [Fact]
    public async Task Resolve_KvReferences_NeedBothPermissionsAndFollowRotation()
    {
        await acl.PutSecretAsync("ref/db", """{"password":"old","port":5432}""");
        await acl.MustAsync("PUT", "/v1/kv/app/password", "secret://ref/db#password\r\n");
        await acl.MustAsync("PUT", "/v1/kv/app/plain", "text");
        await acl.MustAsync("PUT", "/v1/kv/app/port", "secret://ref/db#port");
        await acl.MustAsync("PUT", "/v1/kv/dangling", "secret://ref/db#user");
        const string Keys = """key_prefix "" { policy = "read" } """;
        var (keysOnly, both) = (await acl.TokenAsync(Keys), await acl.TokenAsync(Keys + """secret "ref/db" { policy = "read" }"""));

        Assert.StartsWith("secret://", (await acl.AsAsync(both, "GET", "/v1/kv/app/password?raw")).Text, StringComparison.Ordinal);
        Assert.Equal(403, (int)(await acl.AsAsync(keysOnly, "GET", "/v1/kv/app/?recurse&resolve")).Status);
        Assert.Equal(424, (int)(await acl.AsAsync(both, "GET", "/v1/kv/dangling?resolve")).Status);
        var all = await acl.AsAsync(both, "GET", "/v1/kv/app/?recurse&resolve");
        Assert.Equal(
            ["old", "text", "5432"],
            all.Json.EnumerateArray().Select(e => Encoding.UTF8.GetString(e.GetProperty("Value").GetBytesFromBase64())));

        var watch = acl.AsAsync(both, "GET", $"/v1/kv/app/password?raw&resolve&index={all.Index}");
        await acl.PutSecretAsync("ref/db", """{"password":"new"}""");
        Assert.Equal("new", (await watch).Text);
    }
}
