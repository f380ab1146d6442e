using System.Net;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Acl;

/// <summary>The namespaces prod and staging have the same layout. Every name in staging contains "hidden", and in prod "shown".</summary>
public sealed class TenantIsolationTests(AclServer acl) : IClassFixture<AclServer>, IAsyncLifetime
{
    private const string ProdAdmin = """
        node_prefix "" { policy = "read" }
        namespace "prod" {
          service_prefix "" { policy = "write" intentions = "write" }
          key_prefix "" { policy = "write" }
          session_prefix "" { policy = "write" }
        }
        """;

    private string _prod = "";

    public async ValueTask InitializeAsync()
    {
        _prod = await acl.TokenAsync(ProdAdmin);
        foreach (var (ns, name) in new[] { ("prod", "shown"), ("staging", "hidden") })
        {
            await acl.MustAsync("PUT", $"/v1/catalog/register?ns={ns}", $$"""
                {"Node":"{{name}}-0.{{ns}}","Address":"10.0.0.1","NodeMeta":{"konsul-pod-namespace":"{{ns}}"},
                 "Service":{"Service":"{{name}}","Tags":["{{name}}-tag"]},"Check":{"Name":"{{name}}-check","ServiceID":"{{name}}"} }
                """);
            await acl.MustAsync("PUT", $"/v1/agent/service/register?ns={ns}", $$"""
                {"Name":"{{name}}","Port":1,"Check":{"TTL":"1h"},"Connect":{"SidecarService":{} } }
                """);
            await acl.MustAsync("PUT", $"/v1/config?ns={ns}", $$"""{"Kind":"service-defaults","Name":"{{name}}","Protocol":"http"}""");
            await acl.MustAsync("PUT", $"/v1/connect/intentions/exact?source=*/*&destination={ns}/{name}", """{"Action":"deny"}""");
            await acl.MustAsync("PUT", $"/v1/kv/{name}?ns={ns}", name);
            await acl.MustAsync("PUT", $"/v1/session/create?ns={ns}", $$"""{"Name":"{{name}}-session"}""");
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task Get_AnyRoute_ShowsNothingOfAnotherNamespace()
    {
        var identity = (await acl.MustAsync("PUT", "/v1/acl/token", """{"ServiceIdentities":[{"ServiceName":"prod/shown"}]}""")).Json;
        var inDefault = await acl.TokenAsync("""node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }""");
        string[] parameters = ["hidden", "staging/hidden", "hidden-0.staging", "node-1", "any", "service-defaults", "service-intentions"];
        var paths = (
            from route in acl.Server.Server.Api.Routes
            where route.Methods.ContainsKey("GET")
            from parameter in route.IsPrefix ? parameters : [""]
            from ns in (string[])["", "staging", "*"]
            select $"{route.Pattern}{parameter}?ns={ns}").Concat(["/v1/kv/?recurse&ns=staging", "/v1/kv/?keys&ns=staging"]).ToList();
        var leaks = new List<string>();

        foreach (var token in (string[])[_prod, identity.Text("SecretID"), inDefault])
        {
            foreach (var path in paths)
            {
                var reply = await acl.AsAsync(token, "GET", path);

                // Any name has a default discovery chain, which repeats it.
                var isEcho = path.StartsWith("/v1/discovery-chain/", StringComparison.Ordinal) && reply.Status == HttpStatusCode.OK
                    && reply.Json.GetProperty("Chain").Text("Namespace") == "default";
                if (reply.Status == HttpStatusCode.OK && !isEcho && reply.Text.Contains("hidden", StringComparison.Ordinal))
                    leaks.Add($"{path}: {reply.Text}");
            }
        }

        Assert.True(leaks.Count == 0, string.Join('\n', leaks.Distinct()));
    }

    [Theory]
    [InlineData("/v1/catalog/nodes")]
    [InlineData("/v1/catalog/services?ns=*")]
    [InlineData("/v1/catalog/node-services/shown-0.prod?ns=prod")]
    [InlineData("/v1/health/state/any?ns=*")]
    [InlineData("/v1/config/service-defaults?ns=*")]
    [InlineData("/v1/connect/intentions?ns=*")]
    [InlineData("/v1/kv/?keys&ns=prod")]
    [InlineData("/v1/session/list?ns=prod")]
    public async Task Get_List_ShowsTheOwnNamespace(string path)
    {
        var reply = await acl.AsAsync(_prod, "GET", path);

        Assert.Equal(HttpStatusCode.OK, reply.Status);
        Assert.Contains("shown", reply.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PUT", "/v1/kv/new?ns=@", "x", 403)]
    [InlineData("PUT", "/v1/session/create?ns=@", "{}", 403)]
    [InlineData("PUT", "/v1/txn", """[{"KV":{"Verb":"set","Key":"new","Namespace":"@","Value":""}}]""", 409)]
    [InlineData("POST", "/v3/kv/put?ns=@", """{"key":"bmV3"}""", 403)]
    [InlineData("POST", "/v3/lease/grant?ns=@", """{"TTL":"60"}""", 403)]
    [InlineData("PUT", "/v1/agent/service/register?ns=@", """{"Name":"new"}""", 403)]
    [InlineData("PUT", "/v1/config?ns=@", """{"Kind":"service-defaults","Name":"new"}""", 403)]
    [InlineData("PUT", "/v1/connect/intentions/exact?source=prod/a&destination=@/*", """{"Action":"allow"}""", 403)]
    public async Task Write_IsAllowedOnlyInTheOwnNamespace(string method, string path, string body, int denied)
    {
        async Task<int> StatusAsync(string ns) => (int)(await acl.AsAsync(
            _prod, method, path.Replace("@", ns, StringComparison.Ordinal), body.Replace("@", ns, StringComparison.Ordinal))).Status;

        Assert.Equal((200, denied, denied), (await StatusAsync("prod"), await StatusAsync("staging"), await StatusAsync("default")));
    }

    [Theory]
    [InlineData("register", """{"Node":"hidden-0.staging","SkipNodeUpdate":true,"Service":{"Service":"new"}}""")]
    [InlineData("register", """{"Node":"marked","SkipNodeUpdate":true,"Service":{"Service":"new","Meta":{"konsul-identity":"db"}}}""")]
    [InlineData("deregister", """{"Node":"shown-0.prod","ServiceID":"shown"}""")]
    public async Task Catalog_PodRecords_NeedNodeWrite(string verb, string body)
    {
        var reply = await acl.AsAsync(_prod, "PUT", $"/v1/catalog/{verb}?ns=prod", body);

        Assert.Equal(HttpStatusCode.Forbidden, reply.Status);
        Assert.Contains("node:write", reply.Text, StringComparison.Ordinal);
    }
}
