using System.Net;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Tests;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>The fields of Consul 2.1.1, from its clients and from a mock of its servers that <c>migrate</c> reads.</summary>
public sealed class NewestConsulTests(AclServer acl) : IClassFixture<AclServer>
{
    private const string Service = "/v1/agent/service/register";

    [Theory]
    [InlineData(Service, """{"Name":"a","Ports":$}""", "null", """[{"Name":"http","Port":80,"Default":true}]""", "Ports")]
    [InlineData(Service, """{"Name":"a","ai":$}""", "{}", """{"Role":"agent"}""", "ai")]
    [InlineData(Service, """{"Name":"a","Check":{"TTL":"1m","session_name":$}}""", "\"\"", "\"s\"", "Check.session_name")]
    [InlineData(
        "/v1/catalog/register", """{"Node":"n","Address":"10.0.0.1","Service":{"Service":"a","Ports":$}}""", "[]", "[{}]", "Service.Ports")]
    [InlineData("/v1/acl/token", """{"Name":$}""", "\"\"", "\"ci\"", "Name")]
    [InlineData("/v1/config", """{"Kind":"service-defaults","Name":"a","MaxRequestHeadersKB":$}""", "0", "96", "MaxRequestHeadersKB")]
    [InlineData("/v1/config", """{"Kind":"mesh","TLS":{"Incoming":{"ECDHCurves":$}}}""", "[]", """["X25519"]""", "TLS.Incoming.ECDHCurves")]
    public async Task Field_IsAcceptedUnset_AndRefusedByNameWhenSet(string path, string body, string unset, string set, string field)
    {
        await acl.MustAsync("PUT", path, body.Replace("$", unset, StringComparison.Ordinal));

        var refused = await acl.AsAsync(AclServer.Root, "PUT", path, body.Replace("$", set, StringComparison.Ordinal));

        Assert.Equal(HttpStatusCode.BadRequest, refused.Status);
        Assert.Contains($"field \"{field}\" is not supported: ", refused.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Migrate_DryRunPredictsTheRun_AndARepeatFindsNothingToDo()
    {
        await using var consul = await StartConsulAsync();

        var dryRun = await MigrateAsync(consul, "--dry-run");
        var run = await MigrateAsync(consul);
        var repeat = await MigrateAsync(consul);

        string[] expected =
        [
            "token created", "auth-method created", "auth-method skipped", "binding-rule created", "binding-rule skipped",
        ];
        Assert.Equal(expected, dryRun);
        Assert.Equal(expected, run);
        Assert.Equal(expected.Select(line => line.Replace("created", "unchanged", StringComparison.Ordinal)), repeat);
    }

    private static Task<FakeApp> StartConsulAsync()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var keys = new JsonArray(key.ExportSubjectPublicKeyInfoPem()).ToJsonString();
        var responses = new Dictionary<string, string>
        {
            ["/v1/status/leader"] = "\"10.0.0.1:8300\"",
            ["/v1/agent/self"] = """{"Config":{"Datacenter":"dc1","Version":"2.1.1"},"Stats":{"serf_lan":{}}}""",
            ["/v1/acl/tokens"] = """
                [{"AccessorID":"7c0f5d1e-0000-4000-8000-000000000001","SecretID":"7c0f5d1e-0000-4000-8000-000000000002","Name":"ci",
                  "ExpirationTime":"2099-01-01T00:00:00Z"}]
                """,
            ["/v1/acl/auth-methods"] = """[{"Name":"ci","Type":"jwt"},{"Name":"future","Type":"jwt"}]""",
            ["/v1/acl/auth-method/ci"] = $$$"""
                {"Name":"ci","Type":"jwt","TokenNameFormat":"${auth_method_type}-${auth_method_name}",
                 "Config":{"JWTValidationPubKeys":{{{keys}}},"BoundAudiences":["konsul"]}}
                """,
            ["/v1/acl/auth-method/future"] = $$$"""
                {"Name":"future","Type":"jwt","Config":{"JWTValidationPubKeys":{{{keys}}},"NotInventedYet":true}}
                """,
            ["/v1/acl/binding-rules"] = """
                [{"ID":"b1","AuthMethod":"ci","BindType":"service","BindName":"web"},
                 {"ID":"b2","AuthMethod":"ci","BindType":"templated-policy","BindName":"builtin/nomad-server"}]
                """,
        };
        return FakeApp.StartAsync(http =>
        {
            http.Response.StatusCode = responses.TryGetValue(http.Request.Path.Value!, out var body) ? 200 : 404;
            return http.Response.WriteAsync(body ?? "");
        });
    }

    private async Task<List<string>> MigrateAsync(FakeApp consul, params string[] more)
    {
        var run = await CliRun.OfAsync(
        [
            "migrate", "--from", $"127.0.0.1:{consul.Port}", "--from-token", "source", "--only", "acl", "-o", "json",
            "--address", $"127.0.0.1:{acl.Server.Server.HttpPort}", "--token", AclServer.Root, .. more,
        ]);
        Assert.True(run.Out.Length > 0, run.Error);
        return [.. JsonNode.Parse(run.Out)!["Items"]!.AsArray().Select(item => $"{item!["Kind"]} {item["Result"]}")];
    }
}
