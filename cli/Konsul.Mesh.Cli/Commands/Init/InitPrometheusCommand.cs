using System.CommandLine;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>Prometheus gets a token that can only read the catalog, and one job that asks the servers what to scrape.</summary>
internal static class InitPrometheusCommand
{
    private const string Configuration = "prometheus.yml";
    private const string Token = "prometheus.token";

    public static Command Create(CliEnvironment environment) =>
        new Command("prometheus", "Create a token for Prometheus, and write a configuration that finds every server and proxy")
    {
        InitCommands.OutDir,
    }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        if (MeshAccess.FindMistake(run.Settings) is { } mistake)
            throw new CliException(CliExit.Usage, mistake);
        var files = new GeneratedFiles(run, Configuration, Token);
        var access = await MeshAccess.CreateAsync(run, "Prometheus", services: [], readsCatalog: true);
        files.WritePublic(Configuration, $$"""
            # The paths are relative to this file. rules.yml is in the release's folder "prometheus".
            global: {scrape_interval: 15s, evaluation_interval: 15s}
            rule_files: [rules.yml]
            scrape_configs:
              - job_name: konsul
                # Keeps the datacenter label of konsul_datacenter_up, which names the remote datacenter.
                honor_labels: true
                tls_config: {ca_file: ca.pem}
                # While this server is down, Prometheus keeps the targets that it has.
                http_sd_configs:
                  - url: {{GeneratedFiles.Quoted($"https://{access.Servers[0]}{ProxyRoutes.Targets.Path}")}}
                    refresh_interval: 15s
                    authorization:
                      type: Bearer
                      credentials_file: {{Token}}
                    tls_config: {ca_file: ca.pem}
            """);
        files.WriteSecret(Token, access.Token);
        files.WritePublic("ca.pem", access.Roots);
        return files.ToResult();
    }
}
