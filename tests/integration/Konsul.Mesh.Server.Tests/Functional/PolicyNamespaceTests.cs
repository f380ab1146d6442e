using System.Net;
using System.Text.Json;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>Intentions, config entries and leaf certificates in namespaces.</summary>
public sealed class PolicyNamespaceTests
{
    private const string Intentions = "/v1/connect/intentions";

    [Fact]
    public async Task Intentions_OnEveryRoute_KeepNamespacesApart()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync($"{Intentions}/exact?source=*/*&destination=*/*", """{"Action":"deny"}""");
        await server.MustPutAsync($"{Intentions}/exact?source=web&destination=api&ns=prod", """{"Action":"allow"}""");
        var created = await server.SendAsync(
            "POST", Intentions, """{"SourceNS":"staging","SourceName":"*","DestinationName":"api","Action":"deny"}""");
        await server.MustPutAsync($"{Intentions}/{created.Json.GetProperty("ID")}", """{"SourceName":"*","Action":"allow"}""");

        Assert.Equal(["staging/* default/api 8", "*/* */* 1"], Pairs((await server.GetAsync(Intentions)).Json));
        Assert.Equal(["prod/web prod/api 9", "*/* */* 1"], Pairs((await server.GetAsync($"{Intentions}?ns=prod")).Json));
        Assert.Equal(3, (await server.GetAsync($"{Intentions}?ns=*")).Json.GetArrayLength());
        Assert.Equal(
            ["staging/* default/api 8", "*/* */* 1"],
            Pairs((await server.GetAsync($"{Intentions}/match?by=source&name=web&ns=staging")).Json.GetProperty("web")));
        foreach (var (pair, allowed) in new[]
        {
            ("prod/web&destination=default/prod/api", true), ("web&destination=prod/api", false), ("prod/web&destination=api", false),
            ("staging/db&destination=api", true), ("db&destination=default/api&ns=staging", true),
        })
        {
            Assert.Equal(allowed, (await server.GetAsync($"{Intentions}/check?source={pair}")).Json.GetProperty("Allowed").GetBoolean());
        }

        foreach (var (source, body) in new[] { ("*/web", ""), ("other/prod/web", ""), ("/web", ""), ("web", ",\"SourceNS\":\"prod\"") })
        {
            var refused = await server.PutAsync($"{Intentions}/exact?source={source}&destination=api", $$"""{"Action":"allow"{{body}}}""");
            Assert.Equal(HttpStatusCode.BadRequest, refused.Status);
        }

        var match = $"{Intentions}/match?by=destination&name=prod/db";
        var blocked = server.GetAsync($"{match}&index={(await server.GetAsync(match)).Index}");
        await server.UntilWaitingAsync(1);
        await server.MustPutAsync($"{Intentions}/exact?source=default/web&destination=*&ns=prod", """{"Action":"allow"}""");
        Assert.Equal(["default/web prod/* 6", "*/* */* 1"], Pairs((await blocked).Json.GetProperty("prod/db")));

        await server.SendAsync("DELETE", "/v1/config/service-intentions/*?ns=*");
        Assert.Equal(["staging/* default/api 8"], Pairs((await server.GetAsync(Intentions)).Json));
    }

    [Fact]
    public async Task Leaf_InANamespace_IsAuthorizedAsThatServiceOnly()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync($"{Intentions}/exact?source=*/*&destination=*/*", """{"Action":"deny"}""");
        await server.MustPutAsync($"{Intentions}/exact?source=web&destination=api", """{"Action":"allow"}""");
        await server.MustPutAsync($"{Intentions}/exact?source=prod/web&destination=prod/api", """{"Action":"allow"}""");

        var leaf = (await server.GetAsync("/v1/agent/connect/ca/leaf/web?ns=prod")).Json;

        Assert.EndsWith("/ns/prod/dc/dc1/svc/web", leaf.GetProperty("ServiceURI").GetString(), StringComparison.Ordinal);
        Assert.Equal("prod/web", $"{leaf.GetProperty("Namespace")}/{leaf.GetProperty("Service")}");
        foreach (var (query, authorized) in new[] { ("", false), ("?ns=prod", true) })
        {
            var response = await server.SendAsync(
                "POST", $"/v1/agent/connect/authorize{query}",
                $$"""{"Target":"api","ClientCertURI":"{{leaf.GetProperty("ServiceURI")}}"}""");
            Assert.Equal(authorized, response.Json.GetProperty("Authorized").GetBoolean());
        }
    }

    [Fact]
    public async Task ConfigEntries_OfTheSameName_AreSeparateAndCanReferToEachOther()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/config", """{"Kind":"service-resolver","Name":"api","ConnectTimeout":"1s"}""");
        await server.MustPutAsync("/v1/config?ns=prod", """{"Kind":"service-resolver","Name":"api","Redirect":{"Namespace":"staging"}}""");

        var loop = await server.PutAsync(
            "/v1/config", """{"Kind":"service-resolver","Name":"api","Namespace":"staging","Redirect":{"Namespace":"prod"}}""");
        var chain = (await server.GetAsync("/v1/discovery-chain/api?ns=prod")).Json.GetProperty("Chain");

        Assert.Contains("circular", loop.Text, StringComparison.Ordinal);
        var target = chain.GetProperty("Targets").GetProperty("api.staging.default.dc1");
        Assert.Equal("prod/api", $"{chain.GetProperty("Namespace")}/{chain.GetProperty("ServiceName")}");
        Assert.Equal("staging/api", $"{target.GetProperty("Namespace")}/{target.GetProperty("Service")}");
        Assert.StartsWith("api.staging.dc1.internal.", target.GetProperty("SNI").GetString(), StringComparison.Ordinal);
        foreach (var (ns, count) in new[] { ("", 1), ("prod", 1), ("staging", 0), ("*", 2) })
            Assert.Equal(count, (await server.GetAsync($"/v1/config/service-resolver?ns={ns}")).Json.GetArrayLength());

        await server.SendAsync("DELETE", "/v1/config/service-resolver/api", null, ("X-Consul-Namespace", "prod"));

        Assert.Equal(HttpStatusCode.NotFound, (await server.GetAsync("/v1/config/service-resolver/prod%2Fapi")).Status);
        Assert.False((await server.GetAsync("/v1/config/service-resolver/api")).Json.TryGetProperty("Namespace", out _));
    }

    private static IEnumerable<string> Pairs(JsonElement intentions) => intentions.EnumerateArray().Select(i =>
        $"{i.GetProperty("SourceNS")}/{i.GetProperty("SourceName")} {i.GetProperty("DestinationNS")}/{i.GetProperty("DestinationName")} "
        + i.GetProperty("Precedence"));
}
