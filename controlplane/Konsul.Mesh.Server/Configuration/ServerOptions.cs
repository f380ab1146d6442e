using System.Reflection;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The options of konsul-server: names, defaults, and the variables that existing deployments set.</summary>
internal static class ServerOptions
{
    public static string ProgramVersion { get; } =
        typeof(ServerOptions).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0.0.0";

    public static OptionSchema Schema { get; } =
        Of("konsul-server",
            "Run a Konsul Mesh server: service catalog, KV store, intentions, certificate authority and proxy configuration.");

    /// <summary>The schema for a subcommand that accepts the server's options.</summary>
    public static OptionSchema Of(string program, string summary) => new OptionSchema(program, summary, ProgramVersion)
        .AddCommon()
        .Add(
            OptionSpec.Flag("dev",
                "Development mode: a single server on loopback, ACLs off, intentions allow by default, temporary data unless "
                + "--data-dir is set"),
            OptionSpec.Text("node-id", "Node name of this server (default: the host name)") with
            {
                EnvironmentAliases = ["KONSUL_NODE_ID"],
            },
            OptionSpec.Text("data-dir", "Directory for the Raft log, snapshots and server state") with
            {
                EnvironmentAliases = ["KONSUL_PERSISTENCE_DATA_DIR"],
            },
            OptionSpec.Integer(
                "state-quota-mib", "Size of the state, in MiB, beyond which writes are refused; 0: half of the memory limit. "
                + "The smallest voter's quota applies", 0, 0, (int)(MemoryLimit.MaxQuota / SizeText.MiB)),
            OptionSpec.Flag("persistence-enabled", "If false, a single server needs no --data-dir and discards its data on exit", true),
            OptionSpec.Choice("persistence-type",
                "Where data is kept: memory disables persistence; badger means disk, and reads no BadgerDB files",
                "disk", "disk", "badger", "memory"),
            OptionSpec.Text("datacenter", "Datacenter name", "dc1"),
            OptionSpec.Text("primary-datacenter",
                "Datacenter that is authoritative for the root CA, intentions and config entries until a failover (default: --datacenter)"),
            OptionSpec.Listen("http-addr", "HTTP API listen address (default 127.0.0.1:8500, with ACLs 0.0.0.0:8500)") with
            {
                EnvironmentAliases = ["KONSUL_ADDRESS"],
            },
            OptionSpec.Flag("https-only", "Do not listen on --http-addr; requires --https-addr"),
            OptionSpec.List("http-also", "Additional HTTP API listen addresses: IP:PORT or unix:///PATH") with
            {
                Check = text => HttpSocket.Parse(text) is null ? $"must be IP:PORT or unix:///PATH, not \"{text}\"" : null,
            },
            OptionSpec.Text("http-socket-mode", "File mode of the Unix sockets in --http-also, such as 660 (default: owner only)"),
            OptionSpec.Listen("metrics-addr",
                "Additional listen address for only /metrics and the health probes, such as 0.0.0.0:8080 (default: disabled)"),
            OptionSpec.Flag("no-ui", "Do not serve the web UI at /ui"),
            OptionSpec.Text("ui-dir", "Serve the web UI from this directory instead of the embedded files") with
            {
                Placeholder = "DIR",
                Check = path =>
                    File.Exists(Path.Combine(path, "index.html")) ? null : $"must contain an index.html, and \"{path}\" does not",
            },
            OptionSpec.Listen("grpc-addr",
                "TLS listen address for gRPC (discovery, certificates) and the HTTP API (default 127.0.0.1:8503, with ACLs 0.0.0.0:8503)"),
            OptionSpec.Listen("etcd-addr",
                "Listen address for the etcd-compatible gRPC API to the KV store, without TLS, such as 127.0.0.1:2379 (default: disabled)"),
            OptionSpec.Listen("raft-addr",
                "Raft listen address for server-to-server traffic (default 127.0.0.1:7000, with --join-token 0.0.0.0:7000)") with
            {
                EnvironmentAliases = ["KONSUL_RAFT_BIND_ADDR"],
            },
            OptionSpec.Text("advertise-addr",
                "IP address or host name advertised to other servers and clients (default: the listen address, or the host's first "
                + "address)"),
            OptionSpec.List("node-meta", "Metadata for this server's node, as key:value"),
            OptionSpec.Flag("enable-script-checks",
                "Enable script checks. Anyone who can register a check can then run commands as the server's user"),
            OptionSpec.Text("pid-file", "Write the process ID to this file") with { Placeholder = "FILE" },
            OptionSpec.Integer("bootstrap-expect", "Number of servers to wait for before bootstrapping a new cluster", 1, 1, 9),
            OptionSpec.List("retry-join", "Raft addresses of servers to join, retried until one responds") with
            {
                EnvironmentAliases = ["KONSUL_RAFT_JOIN"],
            },
            OptionSpec.List(
                "retry-join-wan",
                "gRPC addresses of servers, or mesh gateways, in other datacenters to federate with, retried indefinitely") with
            {
                Check = WanRefusal,
            },
            OptionSpec.Listen(
                "wan-addr", "Listen address, such as 0.0.0.0:8302, to which the mesh gateways relay the servers of other datacenters "
                + "and of peers; with it, those dial the gateways instead of the servers"),
            OptionSpec.Secret("join-token",
                "Shared secret that authenticates servers, also across datacenters, until they have certificates; without it, servers "
                + "can join only over loopback and without ACLs"),
            OptionSpec.Flag("cluster-enabled", "If false, a server without --retry-join runs standalone regardless of --raft-bootstrap"),
            OptionSpec.Flag("raft-bootstrap",
                "Bootstrap a new cluster unless a --retry-join peer already has one; set it on one server only. If false, only join"),
            OptionSpec.Duration("raft-election-timeout",
                "How long a server waits for a silent leader before an election, randomized up to twice this; 100ms to 1m", "1s"),
            OptionSpec.Choice("log", "Backend of the replicated log: built-in Raft, or an external etcd cluster", "raft", "raft", "etcd"),
            OptionSpec.List("etcd-endpoints",
                "etcd endpoints for --log etcd, tried in order: HOST:PORT, http://HOST:PORT or https://HOST:PORT"),
            OptionSpec.Text("etcd-user", "etcd user name (default: none)"),
            OptionSpec.Text("etcd-password-file", "File containing the password for --etcd-user"),
            OptionSpec.Text("etcd-ca-cert", "PEM file with the CA certificates for verifying etcd (default: the system trust store)"),
            OptionSpec.Text("etcd-cert", "PEM file with the client certificate for etcd"),
            OptionSpec.Text("etcd-key", "PEM file with the private key for --etcd-cert"),
            OptionSpec.Text("etcd-prefix",
                "Key prefix in etcd; servers that share a prefix form one cluster (default /konsul/DATACENTER/)"),
            OptionSpec.Duration("etcd-compact-after",
                "Delay between trimming the log and compacting etcd's revision history, which affects all etcd keys; 0s: never", "5m"),
            OptionSpec.Flag("acl-enabled", "Enable ACLs on all servers of the datacenter, for all requests except health probes"),
            Exposure.Option,
            OptionSpec.Secret("initial-management-token",
                "Secret ID of a management token, which is created once (default: create one with /v1/acl/bootstrap)"),
            OptionSpec.Choice("acl-default-policy", "Default ACL policy when no rule of a token matches", "deny", "allow", "deny"),
            OptionSpec.Choice("default-intention-policy",
                "Default action when no intention matches (default deny, with --dev allow)", null, "allow", "deny"),
            OptionSpec.Secret("default-token", "ACL token used for requests that carry none"),
            OptionSpec.Flag("acl-key-list-policy", "Require key:list permission to list keys; otherwise listings are filtered by key:read"),
            OptionSpec.Duration("leaf-ttl", "Lifetime of workload certificates", "72h"),
            OptionSpec.Duration("ca-root-ttl", "Lifetime of the root certificate; rotation starts when a fifth of it remains", "87600h"),
            OptionSpec.Duration("ca-publish-wait",
                "Maximum time to wait for all servers and proxies to trust a new root before activating it", "5m"),
            OptionSpec.Duration("ca-skew",
                "How long an old root stays trusted after the last leaf certificate it signed has expired", "5m"),
            OptionSpec.Text("ca-kek-file",
                "File containing the key-encryption key for the CA's private key (default: the data directory's path plus .kek)"),
            OptionSpec.Integer("csr-max-per-second", "Maximum certificates signed per second; 0: no limit", 50),
            OptionSpec.Duration("drain-timeout", "How long to wait for in-flight requests after SIGTERM", "10s"))
        .Add(IssuerSettings.Options)
        .Add(KekCommandSettings.Options)
        .Add(HttpsSettings.Options)
        .Add(PlatformRules.Options)
        .Add(ProtectionSettings.Options)
        .Add(DnsSettings.Options)
        .Add(TrafficSettings.Options)
        .Add(BackupSettings.Options)
        .Add(AuditSettings.Options)

        // An empty value, such as an unset shell variable, must not silently turn a protection off.
        .RequireValue(
            "ca-issuer-cert", "ca-vault-addr", "ca-vault-ca-cert",
            "acl-enabled", "acl-key-list-policy", "initial-management-token", "default-intention-policy", "http-addr", "grpc-addr",
            "raft-addr", "dns-addr", "allow-write-http-from", "block-endpoints", "request-limits", "read-rate", "write-rate",
            "http-max-conns-per-client", "dns-responses-per-second", "ca-kek-file", "etcd-ca-cert", "https-only", "tls-verify-incoming",
            "tls-ca-file", "tls-min-version", "ca-kek-command");

    private static string? WanRefusal(string text) =>
        HostPort.TryParse(text, out var address) && address is { Host.Length: > 0, Port: > 0 }
            ? null
            : $"must be HOST:PORT, not \"{text}\"";
}
