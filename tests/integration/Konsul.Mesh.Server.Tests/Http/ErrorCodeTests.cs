using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Features.Federation;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Tests.Http;

public sealed class ErrorCodeTests : GuardedServer
{
    private const string TcpDatabase = "{'Kind':'service-defaults','Name':'db','Protocol':'tcp'}";
    private const string RouterToDatabase = "{'Kind':'service-router','Name':'api','Routes':[{'Destination':{'Service':'db'}}]}";
    private const string SplitToNoSubset = "{'Kind':'service-splitter','Name':'api','Splits':[{'Weight':100,'ServiceSubset':'v9'}]}";

    [Fact]
    public async Task Request_Fails_HasTheCodeOfItsCause()
    {
        await WriteAsync(TcpDatabase);
        (string Request, string? Body, string Expected)[] cases =
        [
            ("GET /v1/mesh/unheard-of", null, "404 unknown-route"),
            ("GET /v1/mesh/rollout/absent", null, "404 not-found"),
            ("DELETE /v1/mesh/changes", null, "405 method-not-allowed"),
            ("GET /v1/mesh/changes?limit=0", null, "400 bad-request"),
            ("GET /v1/mesh/changes?dc=absent", null, "500 datacenter-unreachable"),
            ("GET /v1/mesh/history/unheard-of/api", null, "400 unknown-config-kind"),
            ("POST /v1/mesh/apply", "{", "400 bad-request"),
            ("POST /v1/mesh/apply", $"{{'Entries':[{Router}],'Cas':{{'service-router/api':7}}}}", "409 conflict"),
            ("POST /v1/mesh/apply", $"{{'Entries':[{RouterToDatabase}]}}", "400 inconsistent-protocols"),
            ("PUT /v1/config", RouterToDatabase, "400 inconsistent-protocols"),
            ("PUT /v1/config", SplitToNoSubset, "400 bad-request"),
        ];

        foreach (var (request, body, expected) in cases)
            Assert.Equal((request, expected), (request, await FailAsync(request, body)));

        const string History = "GET /v1/mesh/history/service-resolver/api";
        Assert.Equal("403 unknown-token", await FailAsync(History, token: Guid.NewGuid().ToString()));
        Assert.Equal("403 permission-denied", await FailAsync(History, token: await Acl.TokenAsync("key \"a\" { policy = \"read\" }")));
    }

    [Fact]
    public async Task Request_ForwardedToThePrimary_KeepsTheCodeAndTheFeature()
    {
        await using var dc = await Datacenters.StartAsync(2);
        Assert.Equal("404 not-found", StatusAndCode(await dc[2].GetAsync("/v1/mesh/rollout/absent")));
        var old = new ServerMember { Id = "00000000000000a1", Name = "old", RaftAddress = "127.0.0.1:0", Version = "0.5.0" };
        await dc[1].Server.Log.ProposeAsync(CommandCodec.Encode(new RegisterServer { Server = old }), default);

        var reply = await dc[2].SendAsync("POST", "/v1/kv/a?purge&dc=dc1");

        Assert.Equal("503 feature-unavailable", StatusAndCode(reply));
        Assert.Equal("kv_purge", reply.Headers[ApiErrorHeaders.Feature]);
    }

    private static string StatusAndCode(Reply reply) => $"{(int)reply.Status} {reply.Headers.GetValueOrDefault(ApiErrorHeaders.Code)}";

    private async Task<string> FailAsync(string request, string? body = null, string token = AclServer.Root) =>
        StatusAndCode(await Acl.AsAsync(token, request.Split(' ')[0], request.Split(' ')[1], body?.Replace('\'', '"')));
}
