using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Control.AgentApi;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>A sidecar's validated options.</summary>
internal sealed record SidecarOptions
{
    private static readonly string[] OfInstance =
        ["service-port", "service-id", "service-address", "service-tags", "service-version", "guard", "guard-unjudged"];

    private static readonly string[] OfRegistration =
        [.. OfInstance, "service-socket", "protocol", "upstream", "check-http", "check-interval", "check-timeout"];

    /// <summary>Exactly one of this and <see cref="Service"/> is set.</summary>
    public string? SidecarFor { get; private init; }

    public ServiceOptions? Service { get; private init; }

    public string Namespace => Service?.Namespace ?? QualifiedName.NamespaceOf(SidecarFor!);

    /// <summary>Unique per sidecar and stable across restarts.</summary>
    public string SubsetKey =>
        $"{Environment.MachineName}/{Node}/{SidecarFor ?? Service?.QualifiedId ?? $"{Service?.Name}:{Service?.Port}"}";

    /// <summary>--instance-id, or its default.</summary>
    public string InstanceId { get; init; } = "";

    public ProxyEngineOptions Engine => Limits with
    {
        SubsetKey = SubsetKey,
        InstanceId = InstanceId,
        CertificateFile = Service?.Gateway?.CertificateFile ?? "",
        KeyFile = Service?.Gateway?.KeyFile ?? "",
        TrustedHops = TrustedHops,
        Redis = Redis,
        Tracing = Tracing,
        SessionLifetime = Service?.Gateway?.SessionLifetime ?? TimeSpan.Zero,
        ResponseCacheBytes = Service?.Gateway?.ResponseCacheBytes ?? 0,
        MaxRequestBytes = Service?.Gateway?.MaxRequestBytes ?? 0,
        CompressesResponses = Service?.Gateway?.CompressesResponses ?? false,
        AcmeWebroot = Service?.Gateway?.AcmeWebroot ?? "",
        CertificateHops = ForwardClientCertificate ? TrustedHops : 0,
        AcceptsPeers = Service is not { IsCallerOnly: true },
        UseKmux = UseKmux,
        FastestLane = FastestLane,
        PinEventLoops = PinEventLoops,
    };

    public required ProxyEngineOptions Limits { get; init; }

    public OptionSpelling Spelling => Limits.Spelling;

    public required ImmutableArray<HostPort> Servers { get; init; }

    /// <summary>Dialed instead of <see cref="Servers"/>.</summary>
    public string? ServerSocket { get; private init; }

    public string? Token { get; private init; }

    /// <summary>Set if the proxy gets its token by logging in.</summary>
    public LoginOptions? Login { get; private init; }

    public string? TokenFile { get; private init; }

    public string? ServerRootsFile { get; private init; }

    /// <summary>Whether konsul-controller registers this proxy, possibly after it has started.</summary>
    public bool IsPod { get; private init; }

    public HealthAddressOption? Health { get; private init; }

    /// <summary>Null if every user of the host may call through the sidecar.</summary>
    public AppUserOption? AppUser { get; private init; }

    public ImmutableDictionary<string, ProbeOptions> AppProbes { get; private init; } = [];

    /// <summary>What holds back the app until the capture is verified, as in <see cref="CaptureCheck"/>; null to verify nothing.</summary>
    public string? CaptureHolder { get; private init; }

    /// <summary>From --ca-cert.</summary>
    public TrustBundle? ServerRoots { get; private init; }

    public IssuerRoots? IssuerRoots { get; private init; }

    /// <inheritdoc cref="FirstContact.Read"/>
    public bool TrustsFirstServer { get; private init; }

    public required HostPort AdminAddress { get; init; }

    /// <summary>False for an explicit address. The default one gives way to another program that has its port.</summary>
    public bool AdminMayMove { get; private init; }

    public AdminAccess AdminAccess { get; private init; } = new();

    /// <summary>Of the proxy's token, to the callers of the agent API.</summary>
    public TokenLending Lending { get; private init; }

    /// <summary>Additional Host header values for the admin and agent APIs.</summary>
    public ImmutableArray<string> AllowedHosts { get; private init; } = [];

    public required HostPort AgentAddress { get; init; }

    /// <inheritdoc cref="AdminMayMove"/>
    public bool AgentMayMove { get; private init; }

    /// <summary>Null: the server allots the port.</summary>
    public HostPort? InboundAddress { get; private init; }

    /// <summary>Null on a gateway, which has no local app.</summary>
    public HostPort? OutboundAddress { get; private init; }

    /// <summary>Whether a bind failure is fatal: true for an explicit address, false for the default.</summary>
    public bool OutboundRequired { get; private init; }

    /// <summary>From --node or --pod; may be empty.</summary>
    public string Node { get; private init; } = "";

    /// <summary>The node that this proxy registers its service on; null with --sidecar-for.</summary>
    public string? RegistrationNode => Service is null ? null : HostNode;

    /// <summary>The node that registrations through the agent API go to.</summary>
    public string HostNode => Node.Length > 0 ? Node : Names.OfHost(Environment.MachineName);

    /// <summary>Takes what a pod's app registers through the agent API, since konsul-controller owns the pod's node.</summary>
    public string? PodAppNode { get; private init; }

    public string? CacheDirectory { get; private init; }

    /// <summary>Where the learned roots are kept; null for nowhere.</summary>
    public string? RootsDirectory { get; private init; }

    /// <summary>The path of the hot restart socket; null disables hot restart.</summary>
    public string? HotRestart { get; private init; }

    /// <summary>Null without Redis.</summary>
    public RedisOptions? Redis { get; private init; }

    /// <summary>Null while secret delivery is off.</summary>
    public SecretOptions? Secrets { get; private init; }

    public WorkloadOptions? Workload { get; private init; }

    /// <summary>Null while tracing is off.</summary>
    public TracingOptions? Tracing { get; private init; }

    public required TimeSpan DrainTimeout { get; init; }

    public bool UseKmux { get; private init; }

    public Lane FastestLane { get; private init; }

    public bool PinEventLoops { get; private init; }

    /// <summary>The number of trusted proxies in front.</summary>
    public int TrustedHops { get; private init; }

    /// <summary>Whether their X-Forwarded-Client-Cert elements are trusted too.</summary>
    public bool ForwardClientCertificate { get; private init; }

    /// <exception cref="StartupException">Usage (64) or a bad --ca-cert or --token-file file (65).</exception>
    public static SidecarOptions From(OptionValues values)
    {
        PlatformOptions.Check(values);
        if (values.List("server").Count == 0)
        {
            throw values.Invalid("server", "must list at least one server");
        }

        if (values.Verb == "gateway")
        {
            var gateway = GatewayOptions.Read(values);
            var common = WithHops(Common(values), values);
            return common with
            {
                Service = gateway,
                InboundAddress = gateway.Gateway!.Inbound,
                Limits = ClientHeaderOptions.Read(values, common.Limits),
            };
        }

        var isXds = values.Verb == WorkloadOptions.XdsVerb;
        var sidecarFor = values.TextOrNull("sidecar-for");
        if (sidecarFor is null == values.TextOrNull("service") is null)
        {
            throw Usage($"exactly one of {values.Spelling["sidecar-for"]} and {values.Spelling["service"]} must be given");
        }

        if (sidecarFor is not null && (isXds ? OfInstance : OfRegistration).FirstOrDefault(values.IsSet) is { } stray)
        {
            throw values.Invalid(
                stray, $"requires {values.Spelling["service"]}; with {values.Spelling["sidecar-for"]} it comes from the catalog");
        }

        if (sidecarFor is not null && Names.CheckId(sidecarFor) is { } reason)
        {
            throw values.Invalid("sidecar-for", reason);
        }

        var pod = values.TextOrNull("pod")?.Split('/');
        if (pod is not null && (sidecarFor is null || values.TextOrNull("node") is not null))
        {
            throw values.Invalid("pod", $"requires {values.Spelling["sidecar-for"]} and cannot be combined with {values.Spelling["node"]}");
        }

        if (isXds && sidecarFor is not null && pod is null)
        {
            throw values.Invalid("sidecar-for", $"of xds requires {values.Spelling["pod"]}; elsewhere, use {values.Spelling["service"]}");
        }

        var options = Common(values) with
        {
            SidecarFor = pod is null ? sidecarFor : QualifiedName.Resolve(pod[0], sidecarFor!),
            Node = pod is null ? values.Text("node") : KubernetesCatalog.NodeName(pod[0], pod[1]),
            IsPod = pod is not null,
            PodAppNode = pod is null ? null : KubernetesCatalog.NodeName(pod[0], $"{pod[1]}_app"),
            Secrets = SecretOptions.Read(values),
            Workload = WorkloadOptions.Read(values),
            Service = sidecarFor is null ? ReadService(values) : null,
        };
        return isXds ? options : WithHops(options, values) with
        {
            ServerSocket = ReadServerSocket(values),
            AppUser = AppUserOption.Read(values),
            AppProbes = ProbeOptions.Read(values),
            CaptureHolder = PlatformOptions.CaptureHolder(values),
            InboundAddress = values.HostPortOrNull("inbound-addr"),
            OutboundAddress = values.HostPort("outbound-addr"),
            OutboundRequired = values.IsSet("outbound-addr"),
            Limits = options.Limits with { AppSource = AppSourceOption.Read(values) },
        };
    }

    /// <summary>The same for an app that runs the engine in its own process, and so needs no outbound port unless it asks.</summary>
    public SidecarOptions InProcess(IHostedApp app) => this with
    {
        Service = Service is null ? null : Service with { IsInProcess = true },
        OutboundAddress = OutboundRequired ? OutboundAddress : null,
        Limits = Limits with { HostedApp = app, SharesTlsContexts = false },
    };

    private static SidecarOptions Common(OptionValues values) => new()
    {
        Servers = [.. values.List("server").Select(text => HostPort.TryParse(text, out var address) ? address : default)],
        Login = CredentialOptions.ReadLogin(values),
        Token = CredentialOptions.ReadTokenFile(values) ?? values.TextOrNull("token"),
        TokenFile = values.TextOrNull("token-file"),
        ServerRootsFile = values.TextOrNull("ca-cert"),
        Health = HealthAddressOption.Read(values),
        Node = values.Text("node"),
        ServerRoots = values.TextOrNull("ca-cert") is { } path ? CredentialOptions.ReadRoots(path, values.Spelling) : null,
        IssuerRoots = IssuerRoots.From(values),
        TrustsFirstServer = FirstContact.Read(values),
        AdminAddress = values.HostPort("admin-addr"),
        AdminMayMove = !values.IsSet("admin-addr"),
        AdminAccess = new AdminAccess
        {
            ReadFrom = [.. values.List(AdminAccess.ReadOption).Select(text => IPNetwork.Parse(text))],
            WriteFrom = [.. values.List(AdminAccess.WriteOption).Select(text => IPNetwork.Parse(text))],
        },
        Lending = LentRoutes.Read(values) ?? DefaultLending(values),
        AllowedHosts = [.. values.List("allowed-hosts")],
        AgentAddress = values.HostPort("agent-addr"),
        AgentMayMove = !values.IsSet("agent-addr"),
        CacheDirectory = values.TextOrNull("cache-dir"),
        RootsDirectory = values.TextOrNull("state-dir") ?? values.TextOrNull("cache-dir"),
        HotRestart = values.TextOrNull("hot-restart"),
        Redis = RedisOptionsReader.Read(values),
        Tracing = TracingOptionsReader.Read(values),
        DrainTimeout = values.Duration("drain-timeout"),
        Limits = LimitOptions.Read(values) with
        {
            ReportTraffic = values.Text("report-traffic") == "true",
            ReportPaths = values.Text("report-paths") == "true",
            Spelling = values.Spelling,
        },
        UseKmux = values.Text("kmux") == "true",
        FastestLane = values.Text("fastest-lane") == "fast" ? Lane.Fast : Lane.Pipeline,
        PinEventLoops = values.Flag("pin-event-loops"),
    };

    /// <summary>A gateway has no app, and an app beside a proxy that logs in can log in too.</summary>
    private static TokenLending DefaultLending(OptionValues values) =>
        values.Verb == "gateway" || values.TextOrNull("login-method") is not null ? TokenLending.None : TokenLending.Basic;

    private static string? ReadServerSocket(OptionValues values)
    {
        var path = values.TextOrNull("server-socket");
        return path is not null && values.IsSet("server")
            ? throw values.Invalid("server-socket", $"cannot be combined with {values.Spelling["server"]}")
            : path;
    }

    private static SidecarOptions WithHops(SidecarOptions options, OptionValues values) => options with
    {
        TrustedHops = values.Integer("trusted-hops"),
        ForwardClientCertificate = values.Flag("forward-client-cert") && values.Integer("trusted-hops") == 0
            ? throw values.Invalid("forward-client-cert", $"requires {values.Spelling["trusted-hops"]}")
            : values.Flag("forward-client-cert"),
    };

    private static ServiceOptions ReadService(OptionValues values)
    {
        var (name, id, address) = ReadNames(values);

        if (values.Verb == WorkloadOptions.XdsVerb)
        {
            var served = values.IntegerOrNull("service-port") ?? 0;
            return new ServiceOptions(name, id, served, address, served > 0 ? "grpc" : "auto", [])
            {
                Tags = [.. values.List("service-tags")],
                Meta = GuardOptions.Read(values),
                IsProxyless = true,
            };
        }

        var upstreams = values.List("upstream")
            .Select(text => UpstreamOption.TryParse(text, out var upstream, out var bad)
                ? upstream
                : throw values.Invalid("upstream", bad))
            .ToImmutableArray();
        if (upstreams.GroupBy(u => u.LocalPort).FirstOrDefault(g => g.Count() > 1) is { } twice)
        {
            throw values.Invalid("upstream", $"uses local port {twice.Key} twice");
        }

        var socketPath = values.TextOrNull("service-socket");
        var isCallerOnly = socketPath is null && !values.IsSet("service-port");
        if (isCallerOnly && FindOptionOfServer(values) is { } serving)
        {
            var (option, socket) = (values.Spelling[serving], values.Spelling["service-socket"]);
            throw values.Invalid("service-port", $"is required with {option}, unless the app listens on {socket}");
        }

        var port = values.IntegerOrNull("service-port") ?? 0;
        return new ServiceOptions(name, id, port, address, values.Text("protocol"), upstreams)
        {
            Tags = [.. values.List("service-tags")],
            Meta = GuardOptions.Read(values),
            SocketPath = socketPath,
            IsCallerOnly = isCallerOnly,
            HttpCheck = HttpCheckOptions.Read(values, port, socketPath),
        };
    }

    /// <summary>An option that makes sense only for an app that is called, and so shows that its port was forgotten.</summary>
    private static string? FindOptionOfServer(OptionValues values) =>
        values.TextOrNull("check-http") is ['/', ..] ? "check-http" : Array.Find(["protocol", "inbound-addr", "guard"], values.IsSet);

    /// <summary>Reads the name, ID and advertised address for self-registration.</summary>
    internal static (string Name, string? Id, string? Address) ReadNames(OptionValues values)
    {
        var (name, id, address) = (values.Text("service"), values.TextOrNull("service-id"), values.TextOrNull("service-address"));
        if (QualifiedName.Check(name) is { } reason)
        {
            throw values.Invalid("service", $"{reason}, not \"{name}\"");
        }

        if (values.TextOrNull("node") is { } node && Names.CheckName(node) is { } badNode)
        {
            throw values.Invalid("node", $"{badNode}, not \"{node}\"");
        }

        if (id is not null && Names.CheckId(id) is { } badId)
        {
            throw values.Invalid("service-id", badId);
        }

        return address is null || Uri.CheckHostName(address) != UriHostNameType.Unknown
            ? (QualifiedName.Resolve("", name), id, address)
            : throw values.Invalid("service-address", $"must be a host name or an IP address, not \"{address}\"");
    }

    internal static StartupException Usage(string sentence) => new(ExitCode.Usage, sentence);
}
