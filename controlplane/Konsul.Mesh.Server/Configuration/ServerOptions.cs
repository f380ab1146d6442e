using System.Reflection;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The options of konsul-server: names, defaults, and the variables that existing deployments set.</summary>
internal static class ServerOptions
{
    public static string ProgramVersion { get; } =
        typeof(ServerOptions).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0.0.0";

    public static OptionSchema Schema { get; } =
        Of("konsul-server", "The control plane of Konsul Mesh: catalog, KV, intentions, certificate authority, discovery.");

    /// <summary>For a command that is given the same options as the server that it is about.</summary>
    public static OptionSchema Of(string program, string summary) => new OptionSchema(program, summary, ProgramVersion)
        .AddCommon()
        .Add(
            OptionSpec.Flag("dev", "One node on loopback for trying out: no ACLs, intentions allow, temporary data unless --data-dir is given"),
            OptionSpec.Text("node-id", "Name of this server's node (default: the host's name)") with { EnvironmentAliases = ["KONSUL_NODE_ID"] },
            OptionSpec.Text("data-dir", "Where the log, snapshots and state are kept") with { EnvironmentAliases = ["KONSUL_PERSISTENCE_DATA_DIR"] },
            OptionSpec.Text("datacenter", "Name of the datacenter", "dc1"),
            OptionSpec.Text("primary-datacenter", "Datacenter that owns the root of trust, intentions and config entries (default: --datacenter)"),
            OptionSpec.Listen("http-addr", "HTTP API (default 0.0.0.0:8500, with --dev 127.0.0.1:8500)") with { EnvironmentAliases = ["KONSUL_ADDRESS"] },
            OptionSpec.List("http-also", "Where else the HTTP API listens: IP:PORT or unix:///PATH") with { Check = text => HttpSocket.Parse(text) is null ? $"must be IP:PORT or unix:///PATH, not \"{text}\"" : null },
            OptionSpec.Text("http-socket-mode", "Mode of those sockets' files, such as 660 (default: this user only)"),
            OptionSpec.Listen("grpc-addr", "gRPC over TLS: discovery, certificates, and the HTTP API again (default 0.0.0.0:8503, with --dev 127.0.0.1:8503)"),
            OptionSpec.Listen("etcd-addr", "etcd's gRPC API over the same keys, without TLS (default: off; etcd's clients look at 127.0.0.1:2379)"),
            OptionSpec.Listen("raft-addr", "Raft between servers (default 0.0.0.0:7000, with --dev 127.0.0.1:7000)") with
            {
                EnvironmentAliases = ["KONSUL_RAFT_BIND_ADDR"],
            },
            OptionSpec.Text("advertise-addr", "IP address or host name at which others reach this server (default: what is listened on, or the host's first)"),
            OptionSpec.List("node-meta", "Said of this server's node, key:value"),
            OptionSpec.Flag("enable-script-checks", "Checks may run programs here: whoever may register a check may run what this server may"),
            OptionSpec.Text("pid-file", "Write the process id to this file") with { Placeholder = "FILE" },
            OptionSpec.Integer("bootstrap-expect", "Servers that found the cluster together: a new server waits until so many see each other", 1, 1, 9),
            OptionSpec.List("retry-join", "Raft addresses of other servers, asked until one answers") with { EnvironmentAliases = ["KONSUL_RAFT_JOIN"] },
            OptionSpec.List("retry-join-wan", "gRPC addresses of servers of other datacenters, asked again and again") with { Check = WanRefusal },
            OptionSpec.Secret("join-token", "Secret that servers share until each has a certificate, also those of several datacenters; without it first contact works over loopback only"),
            OptionSpec.Flag("cluster-enabled", "Set to false, a server without --retry-join runs standalone whatever --raft-bootstrap says"),
            OptionSpec.Flag("raft-bootstrap", "Create the cluster if no --retry-join peer has one; set it on one server. Set to false: only join"),
            OptionSpec.Choice("log", "What orders and keeps the writes: this server's own log, or an existing etcd", "raft", "raft", "etcd"),
            OptionSpec.List("etcd-endpoints", "Endpoints of etcd for --log etcd, tried in turn: HOST:PORT, http://HOST:PORT or https://HOST:PORT"),
            OptionSpec.Text("etcd-user", "User of etcd (default: none)"),
            OptionSpec.Text("etcd-password-file", "File with that user's password"),
            OptionSpec.Text("etcd-ca-cert", "PEM file with the roots that sign etcd's certificates (default: the system's)"),
            OptionSpec.Text("etcd-cert", "PEM file with the certificate to show to etcd"),
            OptionSpec.Text("etcd-key", "PEM file with its key"),
            OptionSpec.Text("etcd-prefix", "Start of every key in etcd; servers with the same one are one cluster (default /konsul/DATACENTER/)"),
            OptionSpec.Duration("etcd-compact-after", "Compact etcd's whole history this long after trimming the log; 0s: never", "5m"),
            OptionSpec.Flag("acl-enabled", "Every request but probes needs a token that allows it"),
            OptionSpec.Secret("initial-management-token", "Secret of the first token, which may do everything (default: /v1/acl/bootstrap makes it)"),
            OptionSpec.Choice("acl-default-policy", "What holds with --acl-enabled where no rule of a token matches", "deny", "allow", "deny"),
            OptionSpec.Choice("default-intention-policy", "What holds where no intention matches (default deny, with --dev allow)", null, "allow", "deny"),
            OptionSpec.Secret("default-token", "Token that stands for requests without one while ACLs are on"),
            OptionSpec.Flag("acl-key-list-policy", "To list keys a token needs key:list; otherwise lists hold what it may read"),
            OptionSpec.Duration("leaf-ttl", "Life of workload certificates", "72h"),
            OptionSpec.Duration("ca-root-ttl", "Life of the CA's root; the next one is made when a fifth of it is left", "87600h"),
            OptionSpec.Duration("ca-publish-wait", "How long a new root waits for servers and proxies that have not taken it", "5m"),
            OptionSpec.Duration("ca-skew", "How long an old root stays trusted after the last leaf that it signed has lapsed", "5m"),
            OptionSpec.Text("ca-kek-file", "File with the key that the CA's key is sealed under (default: the data directory's name with .kek)"),
            OptionSpec.Integer("csr-max-per-second", "Certificates signed per second at most; 0: no limit", 50),
            OptionSpec.Duration("drain-timeout", "Time for open requests to end after SIGTERM", "10s"))
        .Add(ProtectionSettings.Options)
        .Add(DnsSettings.Options);

    private static string? WanRefusal(string text) =>
        HostPort.TryParse(text, out var address) && address is { Host.Length: > 0, Port: > 0 } ? null : $"must be HOST:PORT, not \"{text}\"";
}
