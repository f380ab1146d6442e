using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Control.AgentApi;
using Konsul.Mesh.Proxy.NodeAgent.Cache;

namespace Konsul.Mesh.Proxy.NodeAgent.Configuration;

/// <summary>An agent's validated settings. Its own options override a Consul configuration.</summary>
internal sealed class AgentOptions
{
    private const int HttpPort = 8500;
    private const int GrpcPort = 8503;

    private static readonly string[] EdgeOnly =
    [
        "offline-mode", "queue-size", "report-metrics", "mqtt-enabled", "mqtt-broker", "mqtt-topic", "mqtt-qos", "mqtt-username",
        "mqtt-password",
    ];

    /// <exception cref="Hosting.Lifecycle.StartupException">Usage (64), or a bad file (65).</exception>
    public AgentOptions(OptionValues values, IReadOnlyList<string> consulFlags)
    {
        var consul = new ConsulClientConfig(consulFlags, values.List("config-file").Concat(values.List("config-dir")));
        var keys = consul.Keys;
        string? Either(string option, string key) => keys.NonEmpty(key) is var configured ? values.TextOrNull(option) ?? configured : null;

        Servers = ReadServers(values, consul);
        Node = Either("node", "node_name") ?? Names.OfHost(Environment.MachineName);
        if (Names.CheckName(Node) is { } reason)
            throw Usage($"the node name {reason}, not \"{Node}\"");
        var (advertised, bound) = (consul.Address("advertise_addr"), consul.Address("bind_addr"));
        Address = values.TextOrNull("advertise-addr") ?? advertised ?? (bound is "0.0.0.0" or "::" ? null : bound);
        if (Address is not null && Uri.CheckHostName(Address) == UriHostNameType.Unknown)
            throw Usage($"option --advertise-addr must be a host name or an IP address, not \"{Address}\"");
        Datacenter = keys.NonEmpty("datacenter")?.ToLowerInvariant();
        IsEdge = values.Text("mode") == "edge";
        if (IsEdge && Servers.Any(server => server.Port == HttpPort))
        {
            // The given port stays in the list, since a deployment may serve gRPC there.
            Servers = [.. Servers.Where(server => server.Port == HttpPort).Select(http => http with { Port = GrpcPort }).Union(Servers)];
            values.Warn($"Port {HttpPort} is usually a server's HTTP port, so the agent also tries the gRPC port, {GrpcPort}.");
        }

        Meta = ReadMeta(values, consul);

        var service = values.TextOrNull("service");
        Http = Listener(values, "agent-addr", consul.Listener("http", service is null ? HttpPort : 8502))?.Address
            ?? throw Usage("the agent's HTTP API cannot be turned off");
        if (service is not null && !Http.IsLoopback)
            throw Usage("option --agent-addr must be a loopback address with --service");
        Dns = Listener(values, "dns-addr", consul.Listener("dns", 8600));
        var (tls, plain) = (consul.Listener("grpc_tls", GrpcPort), consul.Listener("grpc", GrpcPort));
        Grpc = Listener(values, "grpc-addr", tls is { IsDefault: false } || plain is not { IsDefault: false } ? tls : plain);
        if (Grpc is { } grpc && Servers.Any(server => server.IsLoopback && server.Port == grpc.Address.Port))
            Grpc = grpc.IsDefault ? null : throw Usage("option --grpc-addr is the address of a server");
        AllowedHosts = [.. values.List("allowed-hosts"), Http.Host];
        var zones = ImmutableArray.Create(keys.NonEmpty("domain") ?? "consul", keys.NonEmpty("alt_domain") ?? "konsul");
        Zones = zones.All(Konsul.Mesh.Dns.Configuration.DnsOptions.IsZone) ? zones : throw keys.Error("domain", "invalid DNS domain");
        Recursors = [.. keys.List("recursors").Select(text => IPEndPoint.TryParse(text, out var recursor)
            ? new IPEndPoint(recursor.Address, recursor.Port > 0 ? recursor.Port : 53)
            : throw keys.Error("recursors", $"recursors: \"{text}\" is not an IP address"))];

        TokenFile = values.TextOrNull("token-file");
        var fromFile = CredentialOptions.ReadTokenFile(values);
        DefaultToken = Either("default-token", "acl.tokens.default");
        Token = new[] { fromFile, Either("token", "acl.tokens.agent"), keys.NonEmpty("acl_agent_token"), DefaultToken }
            .FirstOrDefault(token => token is not null);
        Login = CredentialOptions.ReadLogin(values);
        ServerRoots = values.TextOrNull("ca-cert") is { } path ? CredentialOptions.ReadRoots(path, values.Spelling) : null;
        IssuerRoots = IssuerRoots.From(values);
        TrustsFirstServer = FirstContact.Read(values);
        Lending = LentRoutes.Read(values) ?? TokenLending.Basic;
        IsOpenWithoutAcls = values.Flag("insecure-no-acl");

        Directory = keys.NonEmpty("data_dir") is { } data && !values.IsSet("cache-dir")
            ? Path.Combine(data, "konsul-agent")
            : values.TextOrNull("cache-dir");
        (CacheSize, ByteBudget) = (values.Integer("cache-size"), ReadSize(values.Text("memory-limit")) / 8);
        if (values.IsSet("cache-size") && ByteBudget / CacheEntry.OverheadBytes is var fitting && fitting < CacheSize)
            values.Warn($"The cache holds at most {fitting} responses, not {CacheSize}, unless you raise --memory-limit.");
        SyncInterval = values.Duration("sync-interval");
        if (SyncInterval < TimeSpan.FromSeconds(1) || SyncInterval > TimeSpan.FromDays(1))
            throw Usage("option --sync-interval must be between 1s and 24h");
        Acknowledgment = Enum.Parse<Acknowledgment>(values.Text("acknowledge"), ignoreCase: true);
        RunsScripts = (keys.Flag("enable_script_checks") ?? false) | values.Flag("enable-script-checks");
        LeavesOnExit = (keys.Flag("leave_on_terminate") ?? false) | values.Flag("leave-on-exit") | service is not null;
        LogLevel = keys.NonEmpty("log_level")?.ToLowerInvariant() is { } level && !values.IsSet(CommonOptions.LogLevel) ? level : null;
        LogsJson = (keys.Flag("log_json") ?? false) && !values.IsSet(CommonOptions.LogFormat);

        if (!IsEdge && EdgeOnly.FirstOrDefault(values.IsSet) is { } stray)
            throw Usage($"option --{stray} requires --mode edge");
        if (IsEdge)
            Directory ??= DefaultDirectory(values);
        QueueSize = IsEdge && values.Flag("offline-mode") ? values.Integer("queue-size") : 0;
        ReportMetrics = IsEdge ? values.Text("report-metrics") : "off";
        Mqtt = MqttOptions.From(values);

        AddOwnService(consul, service, values.IntegerOrNull("service-port"));
        (Declared, var tokens) = consul.Definitions(RunsScripts);
        RegistrationToken = keys.NonEmpty("acl.tokens.config_file_service_registration") ?? DefaultToken;
        DeclaredTokens = tokens.ToDictionary(entry => entry.Key, entry => entry.Value ?? RegistrationToken);
        Discover = [.. values.List("discover").Select(DiscoverOption.Parse)];
        if (Discover.CountBy(option => option.Service).FirstOrDefault(count => count.Value > 1).Key is { } twice)
            throw Usage($"option --discover names {twice} twice");
        Warnings = [.. consul.Warnings()];
    }

    public ImmutableArray<HostPort> Servers { get; }

    public string Node { get; }

    /// <summary>Null: detected.</summary>
    public string? Address { get; }

    /// <summary>The datacenter that the servers must be in; null for any.</summary>
    public string? Datacenter { get; }

    public ImmutableSortedDictionary<string, string> Meta { get; }

    public HostPort Http { get; }

    public ListenOption? Dns { get; }

    public ListenOption? Grpc { get; }

    public ImmutableArray<string> AllowedHosts { get; }

    public ImmutableArray<string> Zones { get; }

    public ImmutableArray<IPEndPoint> Recursors { get; }

    public string? Token { get; }

    public string? TokenFile { get; }

    public LoginOptions? Login { get; }

    public string? DefaultToken { get; }

    public TrustBundle? ServerRoots { get; }

    public IssuerRoots? IssuerRoots { get; }

    /// <inheritdoc cref="FirstContact.Read"/>
    public bool TrustsFirstServer { get; }

    /// <summary>Of the default token. The agent's own is never lent.</summary>
    public TokenLending Lending { get; }

    public bool IsOpenWithoutAcls { get; }

    /// <summary>Null: nothing outlasts the process.</summary>
    public string? Directory { get; }

    public int CacheSize { get; }

    /// <summary>For the cache, and again for the write queue.</summary>
    public long ByteBudget { get; }

    public TimeSpan SyncInterval { get; }

    public Acknowledgment Acknowledgment { get; }

    public bool RunsScripts { get; }

    public bool LeavesOnExit { get; }

    /// <summary>From a Consul configuration, if no option overrides it.</summary>
    public string? LogLevel { get; }

    public bool LogsJson { get; }

    public bool IsEdge { get; }

    /// <summary>0 if writes are not queued.</summary>
    public int QueueSize { get; }

    /// <summary>total, node or off.</summary>
    public string ReportMetrics { get; }

    public MqttOptions? Mqtt { get; }

    public StaticDefinitions Declared { get; }

    /// <summary>By service ID; null for the agent's own token.</summary>
    public Dictionary<string, string?> DeclaredTokens { get; }

    /// <summary>For configured services that have no token; null for the agent's own.</summary>
    public string? RegistrationToken { get; }

    public ImmutableArray<DiscoverOption> Discover { get; }

    public ImmutableArray<string> Warnings { get; }

    /// <summary>Queued writes are acknowledged, so an edge agent cannot use a temporary directory.</summary>
    private static string DefaultDirectory(OptionValues values)
    {
        var state = values.Variable("STATE_DIRECTORY")?.Split(':')[0] ?? values.Variable("XDG_STATE_HOME")
            ?? Path.Combine(values.Variable("HOME") ?? throw Usage("--mode edge requires --cache-dir if HOME is not set"), ".local/state");
        var directory = Path.Combine(state, "konsul-agent");
        values.Warn($"Without --cache-dir, offline writes are kept in {directory}; in a container, mount a volume there.");
        return directory;
    }

    private static void AddOwnService(ConsulClientConfig consul, string? name, int? port)
    {
        if (name is null && port is not null)
            throw Usage("option --service-port requires --service");
        if (name is null)
            return;
        var service = new JsonObject { ["name"] = name, ["port"] = port ?? 0 };
        if (port is not null)
            service["check"] = new JsonObject { ["tcp"] = $"127.0.0.1:{port}", ["interval"] = "5s" };
        consul.AddService(service);
    }

    /// <summary>Consul's settings name a server's gossip, RPC or HTTP port; agents use its gRPC port.</summary>
    private static ImmutableArray<HostPort> ReadServers(OptionValues values, ConsulClientConfig consul)
    {
        List<string> joined = [.. consul.Keys.List("retry_join"), .. consul.Keys.List("start_join")];
        var isExact = values.IsSet("server") && values.VariableOf("server") != "KONSUL_SERVER_ADDRESS";
        ImmutableArray<HostPort> servers = [.. (values.IsSet("server") ? values.List("server") : joined).Select(Parse)];
        return servers.IsEmpty ? throw Usage("option --server is required, or retry_join in a Consul configuration") : servers;

        HostPort Parse(string text) => HostPort.TryParse(WithoutScheme(text), out var address) && address is { Host.Length: > 0, Port: > 0 }
            ? !isExact && address.Port is 8300 or 8301 or HttpPort ? address with { Port = GrpcPort } : address
            : WithoutScheme(text).Trim('[', ']') is var host && Uri.CheckHostName(host) != UriHostNameType.Unknown
                ? new HostPort(host, GrpcPort)
                : throw Usage($"a server address must be HOST[:PORT], not \"{Model.Text.Redactor.Redact(text).Split(' ')[0]}\"");
    }

    private static ListenOption? Listener(OptionValues values, string option, ListenOption? configured) => values.TextOrNull(option) switch
    {
        null => configured,
        "off" => null,
        var text when HostPort.TryParse(WithoutScheme(text), out var address) && address.IsListenable => new(address, IsDefault: false),
        var text => throw Usage($"option --{option} must be HOST:PORT with an IP address or a local host name, not \"{text}\""),
    };

    private static string WithoutScheme(string text) => text.Split("://") is ["http" or "https", var rest] ? rest.TrimEnd('/') : text;

    private ImmutableSortedDictionary<string, string> ReadMeta(OptionValues values, ConsulClientConfig consul)
    {
        var given = values.List("node-meta").Select(text => text.Split(':', 2) is [{ Length: > 0 } key, var value]
            ? KeyValuePair.Create(key, value)
            : throw Usage($"option --node-meta must be KEY:VALUE, not \"{text}\""));
        var meta = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal).SetItems(consul.Keys.Map("node_meta"))
            .SetItems(given).SetItem(AgentNodes.MetaKey, IsEdge ? "edge" : "node").SetItem(AgentNodes.VersionKey, ProxyExecutable.Version);
        try
        {
            ServiceTranslator.CheckMeta("invalid node metadata", meta);
            return meta;
        }
        catch (ApiException e)
        {
            throw Usage(e.Message);
        }
    }

    private static long ReadSize(string text)
    {
        var digits = text.AsSpan().TrimEnd("KMGiB");
        var shift = text[digits.Length..] switch { "Mi" or "MiB" or "M" or "MB" => 20, "Gi" or "GiB" or "G" or "GB" => 30, _ => -1 };
        return shift > 0 && ushort.TryParse(digits, CultureInfo.InvariantCulture, out var count) && (long)count << shift >= 8 << 20
            ? (long)count << shift
            : throw Usage($"option --memory-limit must be a size of at least 8Mi, such as 50Mi or 1Gi, not \"{text}\"");
    }

    internal static StartupException Usage(string message) => new(ExitCode.Usage, message);
}
