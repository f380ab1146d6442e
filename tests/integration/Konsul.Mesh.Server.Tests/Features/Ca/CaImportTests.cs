using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Ca;

/// <summary>RSA roots and imported intermediates through the configuration API.</summary>
public sealed class CaImportTests
{
    private const string Configuration = "/v1/connect/ca/configuration";
    private const string Rotation = "/v1/connect/ca/rotation";
    private const string Roots = "/v1/connect/ca/roots";
    private const string Password = "the secret";
    private const string Rsa = """{"Config":{"PrivateKeyType":"rsa"}}""";
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly ExternalCa _root = ExternalCa.Root();

    [Fact]
    public async Task Import_Intermediate_SignsAfterARestartAndKeepsNoSecret()
    {
        var mesh = _root.Issue("Mesh", new() { PathLength = 0, Key = RSA.Create(2048) });
        var directory = TestServer.NewDirectory();
        try
        {
            await using (var first = await TestServer.StartAsync(_time, directory: directory))
            {
                await first.MustPutAsync(Configuration, Import(mesh));
                await UntilActiveAsync(first, "Name", "Mesh");
                await first.MustPutAsync(Configuration, Import(mesh));
                Assert.Equal(2, (await first.GetAsync(Roots)).Json.GetProperty("Roots").GetArrayLength());
                await first.Server.SnapshotAsync();
            }

            var stored = Directory.EnumerateFiles(directory, "*", SearchOption.AllDirectories).SelectMany(File.ReadAllBytes).ToArray();
            Assert.All(
                [Password, "PRIVATE KEY"], text => Assert.Equal(-1, stored.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(text))));

            await using var second = await TestServer.StartAsync(_time, directory: directory);
            var active = (await second.GetAsync(Roots)).Json.GetProperty("Roots")[0];
            Assert.Equal(mesh.Certificate.RawData, (await LeafAsync(second))[1].RawData);
            Assert.Equal(mesh.Pem, active.GetProperty("IntermediateCerts")[0].GetString());
            Assert.Equal("rsa", active.GetProperty("PrivateKeyType").GetString());
            Assert.DoesNotContain(Password, (await second.GetAsync(Configuration)).Text, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(Path.GetDirectoryName(directory)!, recursive: true);
        }
    }

    [Fact]
    public async Task Import_Unusable_IsRejectedAndChangesNothing()
    {
        await using var server = await TestServer.StartAsync();
        var before = (await server.GetAsync(Roots)).Text + (await server.GetAsync(Configuration)).Text;
        var mesh = _root.Issue("Mesh");
        (string Body, string Error)[] cases =
        [
            (Import(mesh, "another secret"), "wrong password"),
            (Import(mesh, 73195), "must be a string"),
            (Import(mesh with { Key = _root.Issue("Other").Key }), "not the key of any certificate"),
            (Import(mesh with { Issuer = null }), "the chain is incomplete"),
        ];

        foreach (var (body, error) in cases)
        {
            var response = await server.PutAsync(Configuration, body);
            Assert.Equal(HttpStatusCode.BadRequest, response.Status);
            Assert.Contains(error, response.Text, StringComparison.Ordinal);
            Assert.DoesNotMatch("secret|73195", response.Text);
        }

        Assert.Equal(before, (await server.GetAsync(Roots)).Text + (await server.GetAsync(Configuration)).Text);
    }

    [Fact]
    public async Task Import_NeverRenewed_IsReplacedOnlyShortlyBeforeItExpires()
    {
        var mesh = _root.Issue("Mesh", new() { UntilDay = 10 });
        var hour = TimeSpan.FromHours(1);
        await using var server = await TestServer.StartAsync(_time, change: s => s with { Ca = s.Ca with { LeafTtl = hour } });
        await server.MustPutAsync(Configuration, Import(mesh));
        await UntilActiveAsync(server, "Name", "Mesh");

        var status = (await server.GetAsync(Rotation)).Json;
        var rotatesAt = status.GetProperty("RotatesAt").GetDateTimeOffset();
        Assert.True(status.GetProperty("ActiveIsIntermediate").GetBoolean());
        Assert.Equal(TimeSpan.FromMinutes(130), mesh.Certificate.NotAfter.ToUniversalTime() - rotatesAt);

        _time.Jump(rotatesAt - _time.GetUtcNow());
        await UntilActiveAsync(server, "Name", AuthorityName.Root);
    }

    [Fact]
    public async Task Import_InAFederation_WaitsUntilSecondariesTrustItAndOnlyWorksInThePrimary()
    {
        await using var one = await TestServer.StartAsync();
        await using var two = await TestServer.StartAsync(change: s => TwoDatacenters.SecondaryOf(one, s));
        await one.UntilAsync("/v1/catalog/datacenters", r => r.Json.GetArrayLength() == 2);
        var mesh = _root.Issue("Mesh");

        Assert.Contains(
            "only be imported in the primary", (await two.PutAsync(Configuration, Import(mesh))).Text, StringComparison.Ordinal);
        await one.MustPutAsync(Configuration, Import(mesh));

        await one.UntilAsync(Rotation, r => r.Json.GetProperty("Retiring").GetArrayLength() == 1);
        var trusted = (await two.GetAsync(Roots)).Text;
        Assert.Contains((await one.GetAsync(Roots)).Json.GetProperty("ActiveRootID").GetString()!, trusted, StringComparison.Ordinal);
        await two.UntilAsync(Roots, r => r.Json.GetProperty("Roots")[0].GetProperty("IntermediateCerts").EnumerateArray()
            .Any(pem => X509Certificate2.CreateFromPem(pem.GetString()).Issuer == mesh.Certificate.Subject));
    }

    [Fact]
    public async Task KeyType_Merged_RotatesToRsaAndBackAndKeepsTheOtherSettings()
    {
        await using var server = await TestServer.StartAsync(_time);
        await server.MustPutAsync(Configuration, """{"Config":{"CSRMaxPerSecond":7}}""");

        await server.MustPutAsync(Configuration, """{"Merge":true,"Config":{"PrivateKeyType":"rsa","PrivateKeyBits":2048}}""");
        await UntilActiveAsync(server, "PrivateKeyType", "rsa");
        await server.MustPutAsync(Configuration, (await server.GetAsync(Configuration)).Text);
        Assert.Equal("retiring", (await server.GetAsync(Rotation)).Json.GetProperty("Stage").GetString());
        await server.MustPutAsync(Configuration, """{"Merge":true,"Config":{"PrivateKeyType":"ec"}}""");
        await UntilActiveAsync(server, "PrivateKeyType", "ec");

        var config = (await server.GetAsync(Configuration)).Json.GetProperty("Config");
        Assert.Equal((7, 256), (config.GetProperty("CSRMaxPerSecond").GetInt32(), config.GetProperty("PrivateKeyBits").GetInt32()));
    }

    private static string Import(ExternalCa ca, object? password = null) => JsonSerializer.Serialize(new
    {
        Config = new { RootCert = ca.ChainPem, PrivateKey = ca.EncryptedKeyPem(Password), PrivateKeyPassword = password ?? Password },
    });

    private static async Task<X509Certificate2Collection> LeafAsync(TestServer server)
    {
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem((await server.GetAsync("/v1/agent/connect/ca/leaf/web")).Json.GetProperty("CertPEM").GetString());
        return chain;
    }

    /// <summary>Until the active root has this value, and the server signs with it.</summary>
    private Task UntilActiveAsync(TestServer server, string field, string value) => Eventually.HoldsAsync($"{field} is {value}", async () =>
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        var active = (await server.GetAsync(Roots)).Json.GetProperty("Roots")[0];
        var keyId = active.GetProperty("SigningKeyID").GetString()!.Replace(":", "", StringComparison.Ordinal);
        return active.GetProperty(field).GetString() == value && await RotationTests.ShownIssuerAsync(server) == keyId;
    });
}
