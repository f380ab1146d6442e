using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.EndToEnd.Tests.Library;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Warnings;
using Konsul.Mesh.Passwords;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>One row in one cell: the state of two datacenters, and a proxy for each registration.</summary>
internal sealed partial class TestMesh(Apps apps, Row row, Cell cell) : IProxyConfigurations, IAsyncDisposable
{
    private const string Loopback = "127.0.0.1";

    private readonly Dictionary<string, StateStore> _stores = new() { ["dc1"] = new(), ["dc2"] = new() };
    private readonly Dictionary<string, string> _proxies = [];
    private readonly Dictionary<string, int> _ports = [];
    private readonly Dictionary<string, (ProxyEngine Engine, MetricRegistry Metrics)> _running = [];
    private readonly EngineMemories _memories = new();
    private readonly Dictionary<string, LibraryNode> _libraries = [];
    private readonly int[] _spare = apps.SparePorts.TryTake(out var ports) ? ports : FreePorts.Next(16);
    private ulong _index;

    public string Id { get; } = Guid.NewGuid().ToString("N");

    public string Protocol => Is(Cell.Http1) ? "http" : Is(Cell.Grpc) ? "grpc" : "tcp";

    public string LogFile => apps.Credentials.Folder.File(Id);

    public ProxySnapshot Caller => Snapshot("web");

    public ProxySnapshot Destination => Snapshot(Is(Cell.AnyExternal) ? "egress" : Instance.FirstApi.Id);

    public Cluster Upstream => Caller.Clusters[$"api.default.{Home}"];

    public Cluster Balanced => Is(Cell.AnyExternal) ? Snapshot("egress").Clusters[$"api.default.{Home}"] : Upstream;

    /// <summary>Web's app, while it runs with the library.</summary>
    public LibraryApp? CallingLibrary => _libraries.GetValueOrDefault("web")?.App;

    /// <summary>The name by which web's library calls api.</summary>
    public string LibraryHost => (Is(Cell.AnyRemote), IsPeered) switch
    {
        (false, _) => "api",
        (true, false) => "api.service.dc2.konsul",
        (true, true) => $"api.service.{Peer}.peer.konsul",
    };

    private string Home => Is(Cell.AnyRemote) ? "dc2" : "dc1";

    /// <summary>A proxy's own port by its name, <c>port</c> for the one that calls go to, or a spare one.</summary>
    public int Port(string name) => _ports[name] = _ports.GetValueOrDefault(name, _spare[_ports.Count]);

    public string Expand(string text) => Variable().Replace(text, match => match.Groups[1].Value switch
    {
        "protocol" => Protocol,
        "balancingProxy" => Is(Cell.AnyExternal) ? "egress" : "web",
        "port" or "sparePort" => $"{Port(match.Groups[1].Value)}",
        "logFile" => LogFile,
        "lightAltHttpPort" => $"{apps.Port(Instance.LightAlt, "http")}",
        "lightAltHttpsPort" => $"{apps.Port(Instance.LightAlt, "http+tls")}",
        "lightAltGrpcPort" => $"{apps.Port(Instance.LightAlt, "grpc")}",
        var name => apps.Credentials.Variables[name],
    });

    /// <summary>The row's entries on top of those that make the cell. An ingress gateway reaches dc2 by failover.</summary>
    public EntryText Entries() => new(
        "proxy-defaults global Config.protocol: $protocol, MeshGateway.Mode: local;"
        + (Is(Cell.Ingress) && !row.Entries.Contains("attached-listeners", StringComparison.Ordinal)
            ? "ingress-gateway web Listeners: [{Port: $port, Protocol: $protocol, Services: [{Name: api}]}];"
            : "")
        + (Is(Cell.AnyExternal) ? "terminating-gateway egress Services: [{Name: api}, {Name: alt}];" : "")
        + string.Concat(
            from service in (string[])["api", "alt"]
            where Is(Cell.Ingress) && Is(Cell.AnyRemote) && !row.Entries.Contains($"{service} Redirect", StringComparison.Ordinal)
            where !(IsPeered && row.Entries.Contains("Redirect", StringComparison.Ordinal))
            select $"service-resolver {service} Failover.*.{(IsPeered ? "Targets: [{Peer: p}]" : "Datacenters: [dc2]")};")
        + row.Entries,
        Expand);

    /// <exception cref="ConfigEntryException">An entry is rejected.</exception>
    public List<(string Kind, SettingWarning Warning)> Write(EntryText text)
    {
        var entries = text.Entries.Values.Select(e => ConfigEntryReader.ReadNew(Encoding.UTF8.GetBytes(e.ToJsonString()))).ToList();
        foreach (var entry in entries.OrderBy(e => (e is not MeshConfig, EntryOrder.Of(e), e.Name != "alt")))
        {
            var ids = (entry as ServiceIntentions)?.Sources.Select(s => s.Key() + entry.Name) ?? [];
            foreach (var datacenter in _stores.Keys)
                Apply(datacenter, new SetConfigEntry { Entry = entry, Ids = [.. ids] });
        }

        return [.. entries.SelectMany(e => SettingWarnings.Of(e, _stores["dc1"].View.Config).Select(w => (e.Kind, w)))];
    }

    public void RegisterAll()
    {
        foreach (var datacenter in _stores.Keys)
        {
            var certs = CertsOf(datacenter);
            var root = new CaRoot { Id = "r", Name = "r", Certificate = certs.Bundle.Roots[0], Active = true, CreatedAt = default };
            Apply(datacenter, new InitializeCa { ClusterId = certs.ClusterId, Roots = [root] });
            if (Is(Cell.AnyLibrary))
                Apply(datacenter, new AssignVirtualAddresses());
            if (Is(Cell.AnyRemote) || row.Instances.Contains(Instance.ApiInDc2))
                Register(datacenter, ProxyOf(datacenter, ServiceKind.MeshGateway));
        }

        if (Is(Cell.AnyExternal))
            Register(Home, ProxyOf("egress", ServiceKind.TerminatingGateway));
        foreach (var instance in row.Instances)
            RegisterInstance(instance);

        var upstream = new Upstream { DestinationName = "api", Datacenter = Home, LocalBindPort = Port("port") };
        if (IsPeered)
        {
            upstream = upstream with { Datacenter = "", DestinationPeer = Is(Cell.AnyRemote) ? Peer : null };
            EstablishPeering();
        }

        // The library needs an upstream only for a port, an external service without a resolver, or another datacenter.
        var needsUpstream = !Is(Cell.LibraryCaller) || Is(Cell.Tcp | Cell.External) || (Is(Cell.AnyRemote) && !IsPeered);
        var sidecar = SidecarOf("web", "web", Port("none"), needsUpstream ? [upstream] : []);
        Register("dc1", Is(Cell.Ingress) ? ProxyOf("web", ServiceKind.IngressGateway) : sidecar);
    }

    /// <summary>Starts the proxies, or updates them.</summary>
    public async Task PushAsync()
    {
        foreach (var (name, datacenter) in _proxies)
        {
            if (HasLibrary(name))
            {
                await StartLibraryAsync(name, datacenter);
                continue;
            }

            var snapshot = Snapshot(name) with { Version = _index };
            if (!_running.TryGetValue(name, out var proxy))
            {
                var (metrics, patient) = (new MetricRegistry(TimeProvider.System), Eventually.DefaultTimeout);
                var engine = new ProxyEngine(
                    new ProxyEngineOptions
                    {
                        InstanceId = name,
                        EventLoops = 1,
                        Buffers = _memories.Add(snapshot.Gateway is null ? "sidecar" : "gateway"),
                        DetectionTimeout = patient,
                        LocalConnectTimeout = patient,
                        VerifyPassword = PasswordHashes.Verify,
                    },
                    new StaticIdentitySource(apps.Credentials.Identity(datacenter, snapshot.Service, CertsOf(datacenter))),
                    NullLoggerFactory.Instance,
                    new MeshMetrics(metrics), random: new SeededRandom(1),
                    outside: new LinkedIdentities(apps.Credentials, datacenter, CertsOf(datacenter)));
                _running[name] = proxy = (engine, metrics);
                await engine.StartAsync();
            }

            Assert.Null(await proxy.Engine.ApplyAsync(snapshot));
        }
    }

    public async Task RemoveAsync(string node)
    {
        foreach (var datacenter in _stores.Keys.Where(d => _stores[d].View.Catalog.Node(node) is not null))
            Apply(datacenter, new Deregister { Node = node });
        var isProxy = _proxies.Remove(node);
        await PushAsync();
        if (_libraries.Remove(node, out var library))
            await library.DisposeAsync();
        else if (isProxy)
            await _running[node].Engine.DisposeAsync();
    }

    /// <summary>What a proxy assembles from the encoded resources.</summary>
    public ProxySnapshot Snapshot(string proxy)
    {
        var (translation, _) = Translate(proxy);
        var step = new DiscoverySession(new()).Restore(ResourceKinds.InOrder.Select(type =>
            new Wire.V1.DeltaResponse { Type = type, Resources = { translation.Resources.Of(type).Values.Select(r => r.Wire) } }));
        Assert.True(step.Refusal is null, step.Refusal);
        return step.Snapshot!;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_libraries.Values.Select(library => library.DisposeAsync().AsTask()));
        await Task.WhenAll(_running.Values.Reverse().Select(async proxy =>
        {
            await proxy.Engine.DisposeAsync();
            proxy.Metrics.Dispose();
        }));
        await _memories.DisposeAsync();
        apps.SparePorts.Add(_spare);
    }

    private static DiscoveryOptions OptionsOf(string datacenter) =>
        new() { Datacenter = datacenter, NodeName = "server", DefaultAllow = true };

    private bool Is(Cell any) => (cell & any) != 0;

    private bool HasLibrary(string node) =>
        node == "web" ? Is(Cell.LibraryCaller) : Is(Cell.LibraryApp) && Instance.All.Any(instance => instance.Id == node);

    private string ProxyIdOf(string node) => HasLibrary(node) ? LibraryNode.ProxyId : "proxy";

    /// <summary>The first pass finds the remote services that the proxy needs, and the second has their endpoints.</summary>
    private (ProxyTranslation Translation, RemoteView Remote) Translate(string proxy)
    {
        var datacenter = _proxies[proxy];
        var remote = new RemoteView { Datacenters = [.. _stores.Keys.Except([datacenter])] };
        var first = Pass();
        if (first.Remote.Count == 0)
            return (first, remote);

        remote = remote with { Services = first.Remote.ToImmutableDictionary(service => service, Export) };
        return (Pass(), remote);

        ProxyTranslation Pass() =>
            ProxyTranslator.Translate(_stores[datacenter].View, proxy, ProxyIdOf(proxy), OptionsOf(datacenter), new(), null, remote)!;
    }

    /// <summary>Once it runs, it follows the state through its own stream.</summary>
    private async Task StartLibraryAsync(string node, string datacenter)
    {
        if (_libraries.ContainsKey(node))
            return;

        var instance = Instance.All.FirstOrDefault(known => known.Id == node);
        var library = new LibraryNode(node, instance?.Service ?? "web", CertsOf(datacenter), apps.LibraryServers);
        _libraries[node] = library;
        await library.StartAsync(
            _stores[datacenter], OptionsOf(datacenter), Translate(node).Remote, apps.HandlerOf(instance ?? Instance.FirstApi));
    }

    private ImmutableArray<Endpoint> Export(RemoteService service) =>
        ServiceExporter.Decode(service, ServiceExporter.Encode(_stores[service.Datacenter].View, service));

    private ServiceInstance ProxyOf(string name, ServiceKind kind) =>
        new() { Node = name, Id = "proxy", Name = name, Kind = kind, Address = Loopback, Port = Port(name), Proxy = new() };

    private ServiceInstance SidecarOf(string name, string service, int port, params ImmutableArray<Upstream> upstreams) =>
        ProxyOf(name, ServiceKind.ConnectProxy) with
        {
            Id = ProxyIdOf(name),
            Name = $"{service}-sidecar-proxy",
            Meta = HasLibrary(name) ? LibraryNode.Meta : ImmutableSortedDictionary<string, string>.Empty,
            Proxy = new()
            {
                Mode = HasLibrary(name) ? "transparent" : "",
                DestinationServiceName = service,
                DestinationServiceId = "app",
                LocalServicePort = HasLibrary(name) ? LibraryNode.NominalPort : port,
                Upstreams = upstreams,
            },
        };

    private void RegisterInstance(Instance instance)
    {
        var app = new ServiceInstance
        {
            Node = instance.Id,
            Id = "app",
            Name = instance.Service,
            Address = Is(Cell.AnyExternal) && instance == Instance.ThirdApi ? "localhost" : Loopback,
            Port = HasLibrary(instance.Id) ? 0 : apps.Port(instance, (row.AppProtocol ?? Protocol) + (row.AppsUseTls ? "+tls" : "")),
            Meta = ImmutableSortedDictionary<string, string>.Empty.Add("id", instance.Id),
            PassingWeight = instance.Weight,
        };
        var sidecar = SidecarOf(app.Node, app.Name, app.Port);
        sidecar = sidecar with { Meta = sidecar.Meta.AddRange(app.Meta) };
        if (instance == Instance.ApiInDc2)
            Register("dc2", app, sidecar);
        else
            Register(Home, Is(Cell.AnyExternal) ? [app] : [app, sidecar]);
    }

    private void Register(string datacenter, params ImmutableArray<ServiceInstance> services)
    {
        var node = services[0].Node;
        var instance = Instance.All.FirstOrDefault(known => known.Id == node);
        var status = instance?.Health ?? CheckStatus.Passing;
        var zone = node is "web" or "egress" || instance is { IsInCallersZone: true } ? "near" : "far";
        var locality = ImmutableSortedDictionary<string, string>.Empty.Add("region", "r").Add("zone", zone);
        Apply(datacenter, new Register
        {
            Node = new Node { Name = node, Address = Loopback, Meta = locality },
            Services = services,
            Checks = [new HealthCheck { Node = node, CheckId = "check", Name = "check", ServiceId = services[0].Id, Status = status }],
        });
        if (services[^1].Proxy is not null)
            _proxies[node] = datacenter;
    }

    private void Apply(string datacenter, Command command)
    {
        if (_stores[datacenter].Apply(++_index, CommandCodec.Encode(command)) is { Success: false } result)
            throw new ConfigEntryException("", result.Reason);
    }

    [GeneratedRegex(@"\$([a-zA-Z]\w*)")]
    private static partial Regex Variable();

    private sealed class LinkedIdentities(Credentials credentials, string datacenter, CertFactory certs) : IExternalServiceIdentities
    {
        public ValueTask<WorkloadIdentity> GetAsync(string service, CancellationToken cancellation) =>
            new(credentials.Identity(datacenter, service, certs));
    }
}
