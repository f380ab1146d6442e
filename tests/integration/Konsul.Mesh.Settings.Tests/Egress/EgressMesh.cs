using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Settings.Tests.Harness;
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

namespace Konsul.Mesh.Settings.Tests.Egress;

/// <summary>
/// The transparent proxies web and shop/web, and the terminating gateway egress, with default allow. DNS and the original destination
/// are fakes that lead only to <see cref="OutsideHosts"/>.
/// </summary>
internal sealed class EgressMesh : IExternalServiceIdentities, IAsyncDisposable
{
    private static readonly DiscoveryOptions Options = new() { Datacenter = "dc1", NodeName = "server", DefaultAllow = true };

    private readonly EngineMemories _memories = new();
    private readonly Credentials _credentials = new();
    private readonly StateStore _store = new();
    private readonly ResourceCache _cache = new();
    private readonly ConcurrentDictionary<int, IPEndPoint> _dialed = new();
    private readonly List<AppConnection> _connections = [];
    private readonly int _upstreamPort = FreePorts.Next();
    private ulong _index;

    public EgressMesh() => Hosts = new OutsideHosts(_credentials.Site);

    public OutsideHosts Hosts { get; }

    public Dictionary<string, (ProxyEngine Engine, MetricRegistry Metrics, int Port)> Proxies { get; } = [];

    /// <summary>Applied to each snapshot before its proxy gets it.</summary>
    public Func<ProxySnapshot, ProxySnapshot> Edit { get; set; } = snapshot => snapshot;

    /// <param name="entries">See <see cref="EntryText"/>.</param>
    public async Task ApplyAsync(string entries)
    {
        if (_index == 0) await StartAsync();
        var text = new EntryText(entries, t => t == "$port" ? $"{Hosts.Port}" : t is ['$', .. var name] ? _credentials.Variables[name] : t);
        foreach (var ((_, name), json) in text.Entries)
        {
            if (name.Split('/') is [var ns, var bare]) (json["Namespace"], json["Name"]) = (ns, bare);
            var entry = ConfigEntryReader.ReadNew(Encoding.UTF8.GetBytes(json.ToJsonString()));
            Apply(new SetConfigEntry { Entry = entry, Ids = [.. (entry as ServiceIntentions)?.Sources.Select(s => s.Name + name) ?? []] });
        }

        foreach (var (service, (engine, _, port)) in Proxies)
        {
            var resources = ProxyTranslator.Translate(_store.View, NodeOf(service), IdOf(service), Options, _cache)!.Resources;
            var snapshot = new DiscoverySession(new()).Restore(ResourceKinds.InOrder.Select(type =>
                new Wire.V1.DeltaResponse { Type = type, Resources = { resources.Of(type).Values.Select(r => r.Wire) } })).Snapshot!;
            OutboundListener[] capture = snapshot.Gateway is not null ? []
                : [new() { Name = "capture", Address = OutsideHosts.Local, Port = port, Protocol = ServiceProtocol.Http, Cluster = "" }];
            Assert.Null(await engine.ApplyAsync(Edit(snapshot) with { Version = _index, Outbound = [.. snapshot.Outbound, .. capture] }));
        }
    }

    /// <summary>A captured connection.</summary>
    public AppConnection Dial(string address, string from = "web", int? port = null) => Connect(Proxies[from].Port, address, port);

    /// <summary>To the port of web's upstream pay.</summary>
    public AppConnection DialUpstream() => Connect(_upstreamPort);

    /// <summary>With the certificate of web but without its sidecar.</summary>
    public async Task<AppConnection> DialGatewayAsync(string host)
    {
        var (connection, sni) = (Connect(Proxies["egress"].Port), ServiceSni.ForService("pay", "dc1", _credentials.Certs.TrustDomain));
        Assert.True(await connection.HandshakeAsync(DestinationSni.For(host, sni)!, _credentials.Identity("dc1", "web").Handshake));
        return connection;
    }

    public ValueTask<WorkloadIdentity> GetAsync(string service, CancellationToken cancellation) =>
        new(_credentials.Identity("dc1", service));

    public async ValueTask DisposeAsync()
    {
        _connections.ForEach(connection => connection.Dispose());
        foreach (var (engine, metrics, _) in Proxies.Values)
        {
            await engine.DisposeAsync();
            metrics.Dispose();
        }

        await _memories.DisposeAsync();
        Hosts.Dispose();
        _credentials.Dispose();
    }

    private static string NodeOf(string service) => service.Replace('/', '-');

    private static string IdOf(string service) => service == "egress" ? service : $"{service}-sidecar-proxy";

    private AppConnection Connect(int port, string? original = null, int? originalPort = null)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        if (original is not null)
            _dialed[((IPEndPoint)socket.LocalEndPoint!).Port] = new(IPAddress.Parse(original), originalPort ?? Hosts.Port);
        socket.Connect(IPAddress.Loopback, port);
        _connections.Add(new AppConnection(new NetworkStream(socket, ownsSocket: true)));
        return _connections[^1];
    }

    private async Task StartAsync()
    {
        var certs = _credentials.Certs;
        var root = new CaRoot { Id = "r", Name = "r", Certificate = certs.Bundle.Roots[0], Active = true, CreatedAt = default };
        Apply(new InitializeCa { ClusterId = certs.ClusterId, Roots = [root] });
        var network = new HostNetwork
        {
            OriginalDestinationOf = client => _dialed.GetValueOrDefault(((IPEndPoint)client.RemoteEndPoint!).Port),
            ResolveAsync = (host, _, cancellation) => OutsideHosts.ResolveAsync(host, Hosts.Port, cancellation),
            IsLocal = address => $"{address}" is not (OutsideHosts.Site or OutsideHosts.Other) && new HostNetwork().IsLocal(address),
        };
        foreach (var service in (string[])["egress", "web", "shop/web"])
        {
            var (port, isGateway, metrics) = (FreePorts.Next(), service == "egress", new MetricRegistry(TimeProvider.System));
            var instance = new ServiceInstance
            {
                Node = NodeOf(service),
                Id = IdOf(service),
                Name = IdOf(service),
                Namespace = CatalogName.Marker(QualifiedName.NamespaceOf(service)),
                Kind = isGateway ? ServiceKind.TerminatingGateway : ServiceKind.ConnectProxy,
                Address = OutsideHosts.Local,
                Port = isGateway ? port : FreePorts.Next(),
                Proxy = isGateway ? new() : new()
                {
                    DestinationServiceName = service,
                    LocalServicePort = Hosts.Port,
                    Mode = "transparent",
                    Upstreams = service == "web" ? [new Upstream { DestinationName = "pay", LocalBindPort = _upstreamPort }] : [],
                },
            };
            Apply(new Register { Node = new Node { Name = instance.Node, Address = OutsideHosts.Local }, Services = [instance] });
            var buffers = _memories.Add(service == "egress" ? "gateway" : "sidecar");
            var engine = new ProxyEngine(
                new ProxyEngineOptions { EventLoops = 1, Network = network, ReportTraffic = true, Buffers = buffers },
                new StaticIdentitySource(_credentials.Identity("dc1", service)), NullLoggerFactory.Instance, new MeshMetrics(metrics),
                outside: this);
            Proxies[service] = (engine, metrics, port);
            await engine.StartAsync();
        }
    }

    public void Apply(Command command)
    {
        var result = _store.Apply(++_index, CommandCodec.Encode(command));
        Assert.True(result.Success, result.Reason);
    }
}
