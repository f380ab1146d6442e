using System.CommandLine;
using System.Net;
using System.Security.Cryptography;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>Writes a new cluster's files without asking a server.</summary>
/// <remarks>The files name the management token, so that no other client can bootstrap the ACLs before the operator does.</remarks>
internal static class InitClusterCommand
{
    public const string ServerOptions = "server/server.yaml";
    public const string ServerSecrets = "server/server.env";
    public const string AdminVariables = "admin.env";

    private const int RaftPort = 7000;
    private const int WanPort = 8302;

    private static readonly Argument<string[]> Hosts = new("host")
    {
        Arity = ArgumentArity.OneOrMore,
        Description = "Host name or IP address of each server",
    };

    private static readonly Option<string?> Primary = new("--primary")
    {
        Description = "The --out-dir of the primary datacenter, which this one joins under the name in --datacenter",
        HelpName = "DIR",
    };

    private static readonly Option<bool> MeshGateways = new("--mesh-gateways")
    {
        Description = "Other datacenters reach these servers through this datacenter's mesh gateways, and not directly",
    };

    private static readonly Option<string?> PrimaryGateway = new("--primary-gateway")
    {
        Description = "A mesh gateway of the primary, if that was set up with --mesh-gateways",
        HelpName = "HOST:PORT",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("cluster", "Write the files for a new cluster with TLS and ACLs, and the variables for its operator")
    {
        Hosts, Primary, MeshGateways, PrimaryGateway, InitCommands.OutDir,
    }.Runs(environment, run => Task.FromResult(Write(run)));

    private static CommandResult Write(Invocation run)
    {
        var hosts = ReadHosts(run);
        var datacenter = run.Settings.Datacenter ?? "dc1";
        if (Names.CheckName(datacenter) is { } reason)
            throw new CliException(CliExit.Usage, $"--datacenter {reason}");
        var primary = run.Value(Primary) is { } folder ? PrimaryFolder.Read(folder) : null;
        var wildcard = hosts.Any(IsIPv6) ? "::" : "0.0.0.0";
        var federation = FederationOptions(run, primary, wildcard);
        var files = new GeneratedFiles(run, ServerOptions, ServerSecrets, AdminVariables);
        var managementToken = Guid.NewGuid();

        // A lone server that is told to join a host name waits for further servers under that name.
        var peers = hosts.Length == 1 ? [] : hosts.Select(host => WithPort(host, RaftPort));
        files.WritePublic(ServerOptions, $"""
            # /etc/konsul/server.yaml, the same on every server. Every flag of konsul-server is a key here.
            datacenter: '{datacenter}'
            bootstrap_expect: {hosts.Length}
            retry_join: {GeneratedFiles.ListOf(peers)}
            tls_san: {GeneratedFiles.ListOf(hosts)}
            acl_enabled: true
            acl_default_policy: deny
            default_intention_policy: deny
            # These two ports have no TLS, so they stay on loopback. Other hosts reach the HTTP API on port {InitCommands.GrpcPort}.
            http_addr: 127.0.0.1:8500
            dns_addr: 127.0.0.1:8600
            grpc_addr: '{WithPort(wildcard, InitCommands.GrpcPort)}'
            raft_addr: '{WithPort(wildcard, RaftPort)}'
            {string.Join('\n', federation)}
            """);

        // A secondary gets its tokens and its roots from the primary.
        files.WriteSecret(ServerSecrets, primary?.JoinTokenLine ?? $"""
            KONSUL_JOIN_TOKEN={RandomNumberGenerator.GetHexString(64, lowercase: true)}
            KONSUL_INITIAL_MANAGEMENT_TOKEN={managementToken}
            """);

        var addresses = string.Join(',', hosts.Select(host => $"https://{WithPort(host, InitCommands.GrpcPort)}"));
        var roots = Path.Combine(run.Value(Primary) ?? files.PathOf(""), "ca.pem");
        files.WriteSecret(AdminVariables, $"""
            export KONSUL_ADDRESS={ShellWord.Of(addresses)}
            export KONSUL_CACERT={ShellWord.Of(Path.GetFullPath(roots))}
            {primary?.AdminTokenLine ?? $"export KONSUL_TOKEN={managementToken}"}
            """);
        return files.ToResult();
    }

    /// <returns>Lines of YAML.</returns>
    private static List<string> FederationOptions(Invocation run, PrimaryFolder? primary, string wildcard)
    {
        var gateway = run.Value(PrimaryGateway);
        if (FindFederationMistake(run, primary, gateway) is { } mistake)
            throw new CliException(CliExit.Usage, TableView.Printable(mistake));

        List<string> options = run.Value(MeshGateways) ? [$"wan_addr: '{WithPort(wildcard, WanPort)}'"] : [];
        if (primary is not null)
        {
            var addresses = gateway is null ? primary.Hosts.Select(host => WithPort(host, InitCommands.GrpcPort)) : [gateway];
            options.Add($"primary_datacenter: {GeneratedFiles.Quoted(primary.Datacenter)}");
            options.Add($"retry_join_wan: {GeneratedFiles.ListOf(addresses)}");
        }

        return options;
    }

    private static string? FindFederationMistake(Invocation run, PrimaryFolder? primary, string? gateway)
    {
        if (primary is null)
            return gateway is null ? null : "--primary-gateway requires --primary";
        if (run.Settings.Datacenter is not { } name || name.Equals(primary.Datacenter, StringComparison.OrdinalIgnoreCase))
            return $"--primary requires --datacenter, with another name than {primary.Datacenter}";
        if (gateway is null)
            return primary.UsesGateways ? $"{primary.Datacenter} is behind mesh gateways; name one with --primary-gateway" : null;
        if (!primary.UsesGateways)
            return $"--primary-gateway requires \"wan_addr: 0.0.0.0:{WanPort}\" on the primary's servers; add it and restart them";
        return InitCommands.IsAddress(gateway, needsPort: true) ? null : $"--primary-gateway must be HOST:PORT, got \"{gateway}\"";
    }

    private static string[] ReadHosts(Invocation run)
    {
        var hosts = run.Value(Hosts)!.SelectMany(list => list.Split(',', StringSplitOptions.TrimEntries)).ToArray();
        if (hosts.FirstOrDefault(host => !IsHost(host)) is { } invalid)
            throw Usage($"\"{TableView.Printable(invalid)}\" must be a host's name or IP address, without a port or brackets");
        if (hosts.Length > 1 && hosts.FirstOrDefault(IsLoopback) is { } local)
            throw Usage($"the other servers cannot reach \"{local}\"");
        if (hosts.Distinct(StringComparer.OrdinalIgnoreCase).Count() < hosts.Length)
            throw Usage("each server must be named once");
        return hosts.Length is 1 or 3 or 5 or 7
            ? hosts
            : throw Usage($"a cluster has 1, 3, 5 or 7 servers, not {hosts.Length}");

        static CliException Usage(string message) => new(CliExit.Usage, message);
    }

    private static bool IsHost(string host)
    {
        // Digits and dots make an IPv4 address or a mistake, and never a name.
        var looksLikeAddress = IsIPv6(host) || host.All(c => char.IsAsciiDigit(c) || c == '.');
        if (!looksLikeAddress)
            return Names.IsHostName(host);
        return IPAddress.TryParse(host, out var address) && !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any);
    }

    private static bool IsLoopback(string host) => IPAddress.TryParse(host, out var address)
        ? IPAddress.IsLoopback(address)
        : host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    private static bool IsIPv6(string host) =>
        host.Contains(':') && host.All(c => char.IsAsciiHexDigit(c) || c == ':') && IPAddress.TryParse(host, out _);

    private static string WithPort(string host, int port) => IsIPv6(host) ? $"[{host}]:{port}" : $"{host}:{port}";
}
