using System.Net;

namespace Konsul.Mesh.Server.Tests.Features.Audit;

public sealed class SecretAuditTests(AuditServer audit) : IClassFixture<AuditServer>
{
    private const string Password = "correct-horse";
    private const string Body = $$$"""{"data":{"password":"{{{Password}}}"}}""";

    [Fact]
    public async Task Secret_WrittenReadAndDeleted_IsInTheFileBeforeEachResponse()
    {
        var trace = AuditServer.NewTrace();

        await audit.MustAsync("PUT", "/v1/secret/data/app/db", Body, trace);
        await audit.MustAsync("GET", "/v1/secret/data/app/db", trace: trace);
        await audit.SendAsync("DELETE", "/v1/secret/data/app/db", trace: trace);

        var lines = audit.Lines(trace);
        Assert.Equal(
            ["PUT started", "PUT success", "GET success", "DELETE started", "DELETE success"],
            lines.Select(l => $"{l["method"]} {l["result"]}"));
        Assert.All(lines.Where(l => l["result"] == "success"), l => Assert.Contains("secret:app/db", l.Resources));
        Assert.DoesNotContain(Password, await File.ReadAllTextAsync(audit.LogPath), StringComparison.Ordinal);
    }

    [Fact]
    public async Task List_WithoutPermission_IsRecordedAsDenied()
    {
        var line = await audit.RecordOfAsync("LIST", "/v1/secret/metadata/app/", token: "");

        Assert.Equal(("LIST", "denied"), (line["method"], line["result"]));
    }

    [Fact]
    public async Task Secrets_LogUnwritable_AreRefusedWithVaultsErrorAndUnchanged()
    {
        await audit.MustAsync("PUT", "/v1/secret/data/kept", Body);

        await audit.WhileUnwritableAsync(async () =>
        {
            foreach (var (method, path) in new[]
            {
                ("GET", "/v1/secret/data/kept"), ("DELETE", "/v1/secret/metadata/kept"), ("GET", "/v1/database/creds/any"),
                ("GET", "/v1/secret/data/kept?dc=dc9"),
            })
            {
                var reply = await audit.SendAsync(method, path);
                Assert.Equal(HttpStatusCode.ServiceUnavailable, reply.Status);
                Assert.Contains("audit log", reply.Json.GetProperty("errors")[0].GetString(), StringComparison.Ordinal);
            }
        });

        Assert.Contains(Password, (await audit.MustAsync("GET", "/v1/secret/data/kept")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task BlockingRead_ThatFindsASecretAfterTheLogFailed_IsRefused()
    {
        await audit.MustAsync("PUT", "/v1/secret/data/late", Body);
        await audit.MustAsync("PUT", "/v1/kv/reference", "plain");
        var index = (await audit.MustAsync("GET", "/v1/kv/reference?resolve")).Index;
        var waiting = audit.SendAsync("GET", $"/v1/kv/reference?resolve&raw&index={index}");
        await audit.Server.UntilWaitingAsync(1);

        await audit.WhileUnwritableAsync(async () =>
        {
            await audit.MustAsync("PUT", "/v1/kv/reference", "secret://late#password");
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await waiting).Status);
        });

        Assert.Equal(["key:reference", "secret:late"], (await audit.RecordOfAsync("GET", "/v1/kv/reference?resolve")).Resources);
    }
}
