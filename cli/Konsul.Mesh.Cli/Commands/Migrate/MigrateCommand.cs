using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Commands.Migrate.Ingress;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>Copies data from a live Consul. The global options describe the target; none of their credentials reach the source.</summary>
internal static class MigrateCommand
{
    private static readonly string[] Parts = ["kv", "config", "intentions", "acl"];

    private static readonly Option<string> From = new("--from")
    {
        Description = "Address of Consul's HTTP API",
        HelpName = "URL",
        Required = true,
    };

    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Report what would be copied without writing anything" };
    private static readonly Option<bool> Overwrite = new("--overwrite") { Description = "Replace data that differs at the target" };
    private static readonly Option<string?> Only = Text("--only", "LIST", "Parts to copy [default: kv,config,intentions,acl]");
    private static readonly Option<string?> Token = Text("--from-token", "TOKEN", "Consul ACL token (KONSUL_FROM_TOKEN)");
    private static readonly Option<string?> TokenFile = Text("--from-token-file", "FILE", "File containing the Consul ACL token");
    private static readonly Option<string?> Datacenter = Text("--from-datacenter", "NAME", "Consul datacenter [default: the agent's own]");
    private static readonly Option<string?> CaCert = Text("--from-ca-cert", "FILE", "PEM CA certificates for verifying Consul");
    private static readonly Option<string?> CaPath = Text("--from-ca-path", "DIR", "Directory of PEM CA certificates for verifying Consul");
    private static readonly Option<string?> ServerName = Text("--from-tls-server-name", "NAME", "Name to expect in Consul's certificate");
    private static readonly Option<string?> ClientCert = Text("--from-client-cert", "FILE", "PEM client certificate to present to Consul");
    private static readonly Option<string?> ClientKey = Text("--from-client-key", "FILE", "PEM private key for --from-client-cert");
    private static readonly Option<bool> SkipVerify = new("--from-tls-skip-verify")
    {
        Description = "Do not verify Consul's certificate; insecure",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("migrate", "Copy keys, config entries, intentions and ACLs from a running Consul; exit 1 if anything was not copied")
        {
            From, DryRun, Overwrite, Only, Token, TokenFile, Datacenter, CaCert, CaPath, ServerName, ClientCert, ClientKey, SkipVerify,
            MigrateIngressCommand.Create(environment),
        }.Runs(environment, RunAsync);

    private static Option<string?> Text(string name, string helpName, string description) =>
        new(name) { Description = description, HelpName = helpName };

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var parts = run.Value(Only)?.Split(',', StringSplitOptions.TrimEntries) ?? Parts;
        if (parts.Except(Parts).FirstOrDefault() is { } unknown)
        {
            throw new CliException(CliExit.Usage, $"--only must be a list of {string.Join(", ", Parts)}, got \"{unknown}\"");
        }

        var settings = SourceSettings(run);
        using var source = new HttpApi(settings.Addresses, settings, run.Environment);
        var migration = new Migration(run, source, run.Value(DryRun), run.Value(Overwrite));
        await new ClusterChecks(migration, settings).RunAsync(parts);
        if (parts.Contains("kv"))
        {
            await new KvMigration(migration).RunAsync();
        }

        if (parts.Contains("config") || parts.Contains("intentions"))
        {
            await new ConfigMigration(migration).RunAsync(parts.Contains("config"), parts.Contains("intentions"));
        }

        if (parts.Contains("acl"))
        {
            await new AclMigration(migration).RunAsync();
        }

        return migration.Report.ToResult();
    }

    private static Settings SourceSettings(Invocation run) => run.Settings with
    {
        Addresses = [Settings.AddressOf(run.Value(From)!)],
        Token = Settings.TokenOf(run.Value(Token), run.Value(TokenFile))
            ?? Settings.TokenOf(run.Environment.Variable("KONSUL_FROM_TOKEN"), null),
        Namespace = null,
        Datacenter = run.Value(Datacenter),
        Tls = TlsSettings.Load(
            "--from-", run.Value(CaCert), run.Value(CaPath), run.Value(ClientCert), run.Value(ClientKey), run.Value(ServerName),
            run.Value(SkipVerify)),
    };
}
