using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Tests.Features.Issuers;

public sealed class IssuerOptionsTests
{
    private const string Vault = "--ca-vault-addr=https://vault:8200 --ca-vault-pki-path=pki ";

    [Theory]
    [InlineData("--ca-issuer-cert=a", "must be set together")]
    [InlineData("--ca-issuer-password-file=a", "requires --ca-issuer-key")]
    [InlineData("--ca-issuer-interval=0s", "from 1s to 24h")]
    [InlineData("--ca-vault-ttl=48h", "--ca-vault-ttl requires --ca-vault-addr")]
    [InlineData("--ca-vault-addr=vault:8200", "must be a URL")]
    [InlineData("--ca-vault-addr=https://vault --ca-vault-token=a", "PKI engine must be a mount")]
    [InlineData(Vault, "either a token or an auth method")]
    [InlineData(Vault + "--ca-vault-token=a --ca-vault-token-file=b", "either a token or an auth method")]
    [InlineData(Vault + "--ca-vault-token=a --ca-issuer-cert=b --ca-issuer-key=c", "cannot be used with")]
    [InlineData(Vault + "--ca-vault-token=a --ca-vault-auth-mount=b", "require --ca-vault-auth-method")]
    [InlineData(Vault + "--ca-vault-auth-method=aws", "let Vault Agent write a token file")]
    [InlineData(Vault + "--ca-vault-auth-method=cert", "requires a client certificate")]
    [InlineData(Vault + "--ca-vault-auth-method=ldap", "requires the parameter username")]
    [InlineData(Vault + "--ca-vault-auth-method=jwt --ca-vault-auth-params=role=secret", "must be a JSON object of strings")]
    public void Options_Inconsistent_AreRejectedByName(string options, string error)
    {
        var arguments = options.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var environment = new ProcessEnvironment([.. arguments], new Dictionary<string, string>(), Stream.Null, Stream.Null);

        var failure = Assert.Throws<StartupException>(() => IssuerSettings.From(ServerOptions.Schema.Parse(environment).Values!));

        Assert.Contains(error, failure.Message, StringComparison.Ordinal);
    }
}
