using System.Text.Json;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The <c>--ca-vault-*</c> options.</summary>
internal static class VaultOptions
{
    public static OptionSpec[] All { get; } =
    [
        OptionSpec.Text("ca-vault-addr", "URL of a Vault that signs and renews the mesh's intermediate CA") with { Placeholder = "URL" },
        OptionSpec.Text("ca-vault-pki-path", "Mount of the PKI engine that signs the intermediate"),
        OptionSpec.Duration("ca-vault-ttl", "Lifetime of the intermediate, which is renewed when half of it has passed", "8760h"),
        OptionSpec.Secret("ca-vault-token", "Vault token; the leader renews it if it is renewable"),
        FileOption("ca-vault-token-file", "File containing the Vault token, read again for each check"),
        OptionSpec.Text("ca-vault-auth-method", "Log in to Vault with approle, cert, jwt, kubernetes, ldap or userpass"),
        OptionSpec.Text("ca-vault-auth-mount", "Mount of --ca-vault-auth-method (default: its name)"),
        OptionSpec.Secret("ca-vault-auth-params", """Parameters of --ca-vault-auth-method in JSON, such as {"role": "konsul"}"""),
        OptionSpec.Text("ca-vault-namespace", "Vault namespace"),
        OptionSpec.Text("ca-vault-pki-namespace", "Vault namespace of the PKI engine (default: --ca-vault-namespace)"),
        FileOption("ca-vault-ca-cert", "PEM file, or directory of files, with the CAs that verify Vault (default: the system trust store)"),
        FileOption("ca-vault-cert", "PEM client certificate for Vault"),
        FileOption("ca-vault-key", "PEM private key for --ca-vault-cert"),
        OptionSpec.Text("ca-vault-tls-server-name", "Name in Vault's certificate (default: the host of --ca-vault-addr)"),
        OptionSpec.Flag("ca-vault-tls-skip-verify", "Do not verify Vault's certificate"),
    ];

    /// <returns>Null without <c>--ca-vault-addr</c>.</returns>
    /// <exception cref="StartupException">Usage (64).</exception>
    public static VaultSettings? Read(OptionValues values)
    {
        if (values.TextOrNull("ca-vault-addr") is not { } address)
        {
            var unused = Array.Find(All, option => values.IsSet(option.Name));
            return unused is null ? null : throw Usage($"--{unused.Name} requires --ca-vault-addr");
        }

        var settings = new VaultSettings
        {
            Address = address,
            PkiPath = Text("ca-vault-pki-path"),
            IntermediateTtl = values.Duration("ca-vault-ttl"),
            Token = Text("ca-vault-token"),
            TokenFile = Text("ca-vault-token-file"),
            AuthMethod = ReadAuthMethod(values),
            Namespace = Text("ca-vault-namespace"),
            PkiNamespace = Text("ca-vault-pki-namespace"),
            CaPath = Text("ca-vault-ca-cert"),
            CertFile = Text("ca-vault-cert"),
            KeyFile = Text("ca-vault-key"),
            TlsServerName = Text("ca-vault-tls-server-name"),
            TlsSkipVerify = values.Flag("ca-vault-tls-skip-verify"),
        };
        return settings.Validate() is { } error ? throw Usage($"invalid --ca-vault-* options: {error}") : settings;

        string Text(string name) => values.TextOrNull(name) ?? "";
    }

    private static VaultAuthMethod? ReadAuthMethod(OptionValues values)
    {
        var mount = values.TextOrNull("ca-vault-auth-mount");
        var parameters = values.TextOrNull("ca-vault-auth-params");
        if (values.TextOrNull("ca-vault-auth-method") is { } type)
            return new VaultAuthMethod { Type = type, MountPath = mount ?? "", Params = ParseParams(parameters ?? "{}") };
        return (mount ?? parameters) is null
            ? null
            : throw Usage("--ca-vault-auth-mount and --ca-vault-auth-params require --ca-vault-auth-method");
    }

    private static Dictionary<string, string> ParseParams(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return document.RootElement.EnumerateObject().ToDictionary(member => member.Name, member => member.Value.GetString() ?? "");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            // The parser's message could quote a secret.
            throw Usage("--ca-vault-auth-params must be a JSON object of strings");
        }
    }

    private static OptionSpec FileOption(string name, string help) => OptionSpec.Text(name, help) with { Placeholder = "FILE" };

    private static StartupException Usage(string message) => new(ExitCode.Usage, message);
}
