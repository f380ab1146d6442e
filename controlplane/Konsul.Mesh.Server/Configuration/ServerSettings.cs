using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Api.Features.Kv;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Dns.Configuration;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Peers;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>The server's settings, parsed and validated before anything is opened or bound.</summary>
internal sealed record ServerSettings
{
    public required string NodeName { get; init; }

    /// <summary>Created if missing.</summary>
    public required string DataDirectory { get; init; }

    public required string KekFile { get; init; }

    /// <summary>Replaces <see cref="KekFile"/> unless it is null.</summary>
    public KekCommandSettings? KekCommand { get; init; }

    public string Datacenter { get; init; } = "dc1";

    public string PrimaryDatacenter { get; init; } = "dc1";

    /// <summary>The API address that this server advertises: the HTTPS one unless <see cref="HttpEnabled"/>.</summary>
    public required HostPort Http { get; init; }

    public bool HttpEnabled { get; init; } = true;

    /// <summary>Null: no HTTPS listener.</summary>
    public HttpsSettings? Https { get; init; }

    /// <summary>On the HTTPS and gRPC ports; otherwise TLS 1.2 is accepted too.</summary>
    public bool RequiresTls13 { get; init; }

    /// <summary>Whether proxies may use TLS 1.2 with each other; only in development mode.</summary>
    public bool AllowsMeshTls12 { get; init; }

    /// <summary>Additional DNS names and IP addresses for the certificate from the mesh CA.</summary>
    public ImmutableArray<string> SubjectNames { get; init; } = [];

    /// <summary>Where else the HTTP API listens: IP addresses and Unix sockets.</summary>
    public ImmutableArray<EndPoint> HttpAlso { get; init; } = [];

    public UnixFileMode HttpSocketMode { get; init; } = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public required HostPort Grpc { get; init; }

    public ProtectionOptions Protection { get; init; } = new();

    public ValueLimits ValueLimits { get; init; } = new();

    public MemoryLimit Memory { get; init; } = MemoryLimit.OfProcess();

    /// <summary>In bytes; null leaves it to <see cref="Memory"/>.</summary>
    public long? ChosenQuota { get; init; }

    public long Quota => ChosenQuota ?? Memory.Quota;

    public InFlightLimits InFlightLimits { get; init; } = InFlightLimits.OfProcess;

    /// <summary>The etcd gRPC listener; null if disabled.</summary>
    public HostPort? EtcdAddress { get; init; }

    public TrafficSettings Traffic { get; init; } = new();

    public BackupSettings Backup { get; init; } = new();

    public bool IsDev { get; init; }

    public AuditSettings Audit { get; init; } = new();

    /// <summary>Where mesh gateways relay other datacenters' servers to; null if those dial this server directly.</summary>
    public HostPort? Wan { get; init; }

    /// <summary>Null: only the API's ports serve metrics and probes.</summary>
    public HostPort? Metrics { get; init; }

    /// <summary>Null: no DNS.</summary>
    public DnsOptions? Dns { get; init; }

    public HostPort Raft { get; init; } = new("127.0.0.1", 0);

    /// <summary>The Raft port was not set explicitly, so another one may be used if it is taken.</summary>
    public bool AllowRaftPortFallback { get; init; }

    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Where others reach this server; null: derived from what it listens on.</summary>
    public string? Advertise { get; init; }

    public ImmutableSortedDictionary<string, string> NodeMeta { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Allows script checks on this machine, regardless of how they were registered.</summary>
    public bool EnableScriptChecks { get; init; }

    public bool UiEnabled { get; init; } = true;

    /// <summary>Null for the embedded web UI.</summary>
    public string? UiDirectory { get; init; }

    /// <summary>Setting it enables ACLs.</summary>
    public string? ManagementToken { get; init; }

    /// <summary>This server's agent tokens, keyed by their names in <c>/v1/agent/token</c>.</summary>
    public ImmutableArray<KeyValuePair<string, string>> OwnTokens { get; init; } = [];

    /// <summary>Whether listing keys requires <c>key:list</c>.</summary>
    public bool KeyListPolicy { get; init; }

    public bool AclEnabled { get => field || ManagementToken is not null; init; }

    /// <summary>Whether access is allowed when no rule matches.</summary>
    public bool AclAllowsByDefault { get; init; }

    /// <summary>What the options ask for. The cluster's settings may be stricter.</summary>
    public AclMode Acl => (AclEnabled, AclAllowsByDefault) switch
    {
        (false, _) => AclMode.Off,
        (true, true) => AclMode.Allow,
        (true, false) => AclMode.Deny,
    };

    /// <summary>The operator accepts that other hosts use the API without a token.</summary>
    public bool IsInsecure { get; init; }

    /// <summary>Null if the options do not say.</summary>
    public IntentionAction? DefaultIntention { get; init; }

    /// <summary>Defaults, which the cluster's CA configuration overrides.</summary>
    public CaSettings Ca { get; init; } = new();

    /// <summary>The number of servers that bootstrap the cluster.</summary>
    public int BootstrapExpect { get; init; } = 1;

    /// <summary>Where other servers may be found.</summary>
    public ImmutableArray<PeerAddress> RetryJoin { get; init; } = [];

    /// <summary>Where servers of other datacenters may be found: their gRPC ports.</summary>
    public ImmutableArray<HostPort> RetryJoinWan { get; init; } = [];

    /// <summary>Null: first contact over loopback only.</summary>
    public JoinToken? JoinToken { get; init; }

    /// <summary>Null when using the built-in Raft log.</summary>
    public EtcdSettings? Etcd { get; init; }

    /// <summary>How long open requests may take to end after the server was asked to stop.</summary>
    public TimeSpan DrainTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The version that the server announces. Tests set it to play a server of another release.</summary>
    public string Version { get; init; } = ServerOptions.ProgramVersion;

    /// <summary>Lets tests override the log options.</summary>
    public Func<ConsensusLogOptions, ConsensusLogOptions> TuneLog { get; init; } = static options => options;

    /// <summary>A directory to remove at the end; null keeps everything.</summary>
    public string? Temporary { get; init; }

    public string? PidFile { get; init; }

    /// <exception cref="StartupException">Usage (64): conflicting or unsupported options.</exception>
    public static ServerSettings From(OptionValues values)
    {
        PlatformRules.Check(values);
        var allowsMeshTls12 = PlatformRules.AllowsMeshTls12(values);
        var dev = values.Flag("dev");
        var host = Exposure.DefaultApiHost(values);
        var datacenter = Named(values.Text("datacenter"), "datacenter");
        var primary = values.TextOrNull("primary-datacenter") is { } named ? Named(named, "primary-datacenter") : datacenter;
        var node = Named(values.TextOrNull("node-id") ?? Names.OfHost(Environment.MachineName), "node-id");
        var token = values.Flag("acl-enabled") ? values.TextOrNull("initial-management-token") : null;
        var ca = Certificates(values);
        var etcd = EtcdSettings.From(values, datacenter);
        var dns = DnsSettings.From(values, host, datacenter, node);
        var traffic = TrafficSettings.From(values);
        var (expect, join) = (BootstrapSettings.Expect(values), JoinAddresses(values));
        if (etcd is not null && (expect > 1 || !join.IsEmpty))
            throw Usage("--bootstrap-expect and --retry-join cannot be used with --log etcd: servers find each other through etcd");
        if (expect > 1 && join.IsEmpty)
            throw Usage($"--bootstrap-expect {expect} requires --retry-join with the addresses of the other servers");
        var wan = values.List("retry-join-wan").Select(text => HostPort.TryParse(text, out var address) ? address : default).ToImmutableArray();
        if (primary != datacenter && wan.IsEmpty)
            throw Usage($"--primary-datacenter {primary} requires --retry-join-wan with the gRPC addresses of its servers");
        if (values.HostPortOrNull("wan-addr") is not null && values.TextOrNull("join-token") is null)
            throw Usage("--wan-addr requires --join-token, because anyone who reaches a mesh gateway reaches that port");
        var (https, httpsOnly) = (HttpsSettings.From(values), values.Flag("https-only"));
        if (httpsOnly && https is null)
            throw Usage("--https-only requires --https-addr");
        if (httpsOnly && values.HostPortOrNull("http-addr") is not null)
            throw Usage("--https-only cannot be used with --http-addr");
        var persists = BootstrapSettings.Persists(values);
        if (!dev && values.TextOrNull("data-dir") is null)
        {
            if (persists)
                throw Usage("--data-dir is required (or use --dev for a temporary data directory)");
            if (!join.IsEmpty || etcd is not null)
                throw Usage("--data-dir is required: a member of a cluster cannot run with persistence disabled");
        }

        var electionTimeout = values.Duration("raft-election-timeout");
        if (electionTimeout is not { TotalMilliseconds: >= 100, TotalMinutes: <= 1 })
            throw Usage("--raft-election-timeout must be between 100ms and 1m");
        if (etcd is not null && values.IsSet("raft-election-timeout"))
            throw Usage("--raft-election-timeout cannot be used with --log etcd");

        Exposure.Check(values);
        var backup = BackupSettings.From(values);
        var kekCommand = KekCommandSettings.From(values);

        // Created last, after validation.
        var temporary = values.TextOrNull("data-dir") is null ? Directory.CreateTempSubdirectory("konsul-server-").FullName : null;
        var data = Path.GetFullPath(temporary is null ? values.Text("data-dir") : Path.Combine(temporary, "data"));
        return new ServerSettings
        {
            NodeName = node,
            DataDirectory = data,
            KekFile = Path.GetFullPath(values.TextOrNull("ca-kek-file") ?? DefaultKekFile.For(data)),
            KekCommand = kekCommand,
            Datacenter = datacenter,
            PrimaryDatacenter = primary,
            Http = httpsOnly ? https!.Address : values.HostPortOrNull("http-addr") ?? new HostPort(host, 8500),
            HttpEnabled = !httpsOnly,
            Https = https,
            RequiresTls13 = values.Text("tls-min-version") == "TLSv1_3",
            AllowsMeshTls12 = allowsMeshTls12,
            SubjectNames = [.. values.List("tls-san")],
            HttpAlso = [.. values.List("http-also").Select(text => HttpSocket.Parse(text)!)],
            HttpSocketMode = SocketMode(values.TextOrNull("http-socket-mode") ?? "600"),
            Grpc = values.HostPortOrNull("grpc-addr") ?? new HostPort(host, 8503),
            Protection = ProtectionSettings.From(values),
            ValueLimits = new(values.Integer("kv-max-value-size"), values.Integer("txn-max-req-len")),
            ChosenQuota = values.Integer("state-quota-mib") is > 0 and var mebibytes ? mebibytes * SizeText.MiB : null,
            EtcdAddress = values.HostPortOrNull("etcd-addr"),
            Dns = dns,
            Traffic = traffic,
            Backup = backup,
            IsDev = dev,
            Audit = AuditSettings.From(values),
            Wan = values.HostPortOrNull("wan-addr"),
            Metrics = values.HostPortOrNull("metrics-addr"),
            Raft = values.HostPortOrNull("raft-addr") ?? new HostPort(Exposure.DefaultRaftHost(values), 7000),
            AllowRaftPortFallback = dev && values.HostPortOrNull("raft-addr") is null,
            ElectionTimeout = electionTimeout,
            ManagementToken = token,
            KeyListPolicy = values.Flag("acl-key-list-policy"),
            OwnTokens = [.. Token(values, "default"), .. Token(values, "dns")],
            AclEnabled = values.Flag("acl-enabled"),
            AclAllowsByDefault = values.Text("acl-default-policy") == "allow",
            IsInsecure = values.Flag(Exposure.InsecureOption),
            DefaultIntention = values.TextOrNull("default-intention-policy") switch
            {
                "allow" => IntentionAction.Allow,
                "deny" => IntentionAction.Deny,
                _ => dev ? IntentionAction.Allow : null,
            },
            Ca = ca,
            Advertise = AdvertiseAddress(values),
            NodeMeta = Meta(values),
            EnableScriptChecks = values.Flag("enable-script-checks"),
            UiEnabled = !values.Flag("no-ui"),
            UiDirectory = values.TextOrNull("ui-dir"),
            Etcd = etcd,
            BootstrapExpect = expect,
            RetryJoin = join,
            RetryJoinWan = wan,
            JoinToken = Join(values),
            DrainTimeout = values.Duration("drain-timeout"),
            Temporary = temporary,
            PidFile = values.TextOrNull("pid-file"),
        };
    }

    private static CaSettings Certificates(OptionValues values)
    {
        var leaf = values.Duration("leaf-ttl") is { TotalSeconds: >= 1 } ttl ? ttl : throw Usage("--leaf-ttl must be at least 1s");
        var root = values.Duration("ca-root-ttl");
        return new CaSettings
        {
            LeafTtl = leaf,
            RootTtl = root >= CaSettings.MinRootToLeafTtlRatio * leaf
                ? root
                : throw Usage($"--ca-root-ttl must be at least {CaSettings.MinRootToLeafTtlRatio} times --leaf-ttl"),
            CsrMaxPerSecond = values.Integer("csr-max-per-second"),
            PublishWait = values.Duration("ca-publish-wait"),
            Skew = values.Duration("ca-skew"),
            Issuer = IssuerSettings.From(values),
        };
    }

    private static string? AdvertiseAddress(OptionValues values) => values.TextOrNull("advertise-addr") is not { } text ? null
        : IPAddress.TryParse(text, out var address) && !DualStack.IsWildcard(address) ? address.ToString()
        : address is null && Uri.CheckHostName(text) == UriHostNameType.Dns ? text
        : throw Usage($"--advertise-addr: \"{text}\" is not a routable IP address or a host name");

    private static UnixFileMode SocketMode(string octal) => octal.Length is 3 or 4 && octal.All(c => c is >= '0' and <= '7') && Convert.ToInt32(octal, 8) is <= 0x1ff and var mode
        ? (UnixFileMode)mode
        : throw Usage($"--http-socket-mode: \"{octal}\" is not a mode such as 660");

    private static ImmutableSortedDictionary<string, string> Meta(OptionValues values)
    {
        var meta = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach (var pair in values.List("node-meta"))
        {
            var colon = pair.IndexOf(':', StringComparison.Ordinal);
            if (colon <= 0)
                throw Usage($"--node-meta: \"{pair}\" is not key:value");
            meta[pair[..colon]] = pair[(colon + 1)..];
        }

        return meta.ToImmutable();
    }

    private static ImmutableArray<PeerAddress> JoinAddresses(OptionValues values) =>
    [
        .. values.List("retry-join").Select(text => PeerAddress.TryParse(text, out var address)
            ? address
            : throw Usage($"--retry-join: \"{text}\" is not host:port")),
    ];

    private static JoinToken? Join(OptionValues values)
    {
        if (values.TextOrNull("join-token") is not { } token)
            return null;
        try
        {
            return JoinToken.Create(token);
        }
        catch (ArgumentException)
        {
            throw Usage($"--join-token must have {JoinToken.MinLength} to {JoinToken.MaxLength} characters");
        }
    }

    private static KeyValuePair<string, string>[] Token(OptionValues values, string name) => values.TextOrNull($"{name}-token") is { } token ? [new(name, token)] : [];

    private static string Named(string name, string option) =>
        Names.CheckName(name) is { } wrong ? throw Usage($"--{option} {wrong}: \"{name}\"") : name;

    private static StartupException Usage(string sentence) => new(ExitCode.Usage, sentence);
}
