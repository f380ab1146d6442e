using System.Collections.Concurrent;
using Grpc.Core;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Discovery.Tests.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.Caching;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Tests.Directories;

/// <summary>A server with default deny, and transparent proxies that use the directory. A proxy is known by its node.</summary>
internal sealed class DirectoryMesh : IAsyncDisposable
{
    private readonly Dictionary<string, (string Id, TestProxy Proxy)> _proxies = [];
    private readonly ConcurrentDictionary<string, ReadAccess> _access = new();
    private readonly int _port = FreePorts.Next();
    private TestServer? _server;

    public DirectoryMesh()
    {
        Remote = new FakeRemoteServices(Mesh);
        Mesh.Apply(new AssignVirtualAddresses());
        Configure("'Kind':'proxy-defaults','Name':'global','Mode':'transparent','Config':{'protocol':'http'}");
    }

    public TestMesh Mesh { get; } = new TestMesh().WithCa();

    public FakeRemoteServices Remote { get; set; }

    public DiscoveryOptions Options { get; set; } = TestMesh.Options with { DefaultAllow = false, Coalesce = TimeSpan.Zero };

    public ConfigurationBudget Budget { get; set; } = ConfigurationBudget.Unlimited;

    public DiscoveryService Service => _server!.Service;

    /// <summary>The pages that the server has sent since it started.</summary>
    public ConcurrentQueue<DirectoryUpdate> Pages { get; } = new();

    /// <summary>The lists of revision names that it has sent since it started.</summary>
    public ConcurrentQueue<string[]> Revisions { get; } = new();

    /// <summary>The requests that it has received.</summary>
    public ConcurrentQueue<DeltaRequest> Requests { get; } = new();

    /// <summary>Edits each request before the server sees it.</summary>
    public Action<DeltaRequest>? OnRequest { get; set; }

    public void Configure(string members, string? revision = null) => Mesh.Configure($"{{{members}}}".Replace('\'', '"'), revision);

    public void GrantRead(string node, Func<string, bool> ns, string service = "")
    {
        _access[node] = new ReadAccess(ns, Reads, instance => Reads(instance.Proxy?.DestinationServiceName ?? instance.QualifiedName));
        Mesh.Store.Touch(Topic.Acl);

        bool Reads(string name) => name == service || ns(QualifiedName.NamespaceOf(name));
    }

    public async Task StartAsync()
    {
        await StopAsync();
        Pages.Clear();
        Revisions.Clear();
        _server = await TestServer.StartAsync(Mesh, Options, _port, remote: Remote, front: service => new Front(this, service));
    }

    public async Task StopAsync()
    {
        await (_server?.DisposeAsync() ?? default);
        _server = null;
    }

    /// <summary>Replaces the node's previous proxy, and waits for the first snapshot.</summary>
    public async Task<TestProxy> ConnectAsync(string node, string service, string? cache = null, TimeProvider? time = null)
    {
        if (_proxies.Remove(node, out var previous))
            await previous.Proxy.DisposeAsync();

        var name = new ProxyNode { Node = node, ProxyId = TestMesh.SidecarOf(service) };
        var proxy = new TestProxy(name.ProxyId, null, Change, [$"127.0.0.1:{_port}"]);
        _proxies[node] = (name.ProxyId, proxy);
        await Eventually.TrueAsync(() => proxy.Client.State.Version > 0, () => proxy.Client.State);
        return proxy;

        DiscoveryClientOptions Change(DiscoveryClientOptions options) => options with
        {
            Node = name,
            UsesDirectory = true,
            Budget = Budget,
            Headers = () => new Metadata { { "node", node } },
            Cache = cache is null ? null : new SnapshotCache(cache, name),
            Time = time ?? TimeProvider.System,
        };
    }

    /// <summary>Waits until each proxy, with every service loaded, has what a fresh one without a directory would.</summary>
    public async Task AssertInSyncAsync()
    {
        foreach (var (node, (id, proxy)) in _proxies)
        {
            var expected = Show(WithoutDirectory(node, id));
            await Eventually.HoldsAsync($"{node} is in sync", async () =>
            {
                proxy.Client.RetryNow();
                var entries = proxy.Client.State.Configuration.Directory?.Entries ?? [];
                await proxy.Client.Services.LoadServicesAsync([.. entries.Select(e => e.Service)]);
                var actual = Show(proxy.Snapshot);
                return actual.SetEquals(expected) ? null
                    : $"missing {string.Join('\n', expected.Except(actual))}\nextra {string.Join('\n', actual.Except(expected))}";
            });
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_proxies.Values.Select(p => p.Proxy.DisposeAsync().AsTask()));
        await StopAsync();
    }

    private static HashSet<string> Show(ProxySnapshot snapshot) =>
    [
        .. snapshot.Routes.Values.Select(route => $"{route}"),
        .. snapshot.RouteTables.Select(table => $"{table.Key} {RouteTableMapping.ToWire(table.Value)}"),
        .. snapshot.Clusters.Select(cluster => $"{cluster.Key} {ClusterMapping.ToWire(cluster.Value)}"),
        .. snapshot.Endpoints.SelectMany(cluster => cluster.Value.Select(endpoint => $"{cluster.Key} {endpoint}")),
        .. snapshot.EmptyReasons.Select(reason => $"{reason}"),
        $"{snapshot.Inbound?.Capture}",
    ];

    private ProxySnapshot WithoutDirectory(string node, string id)
    {
        var wanted = ProxyTranslator.Translate(Mesh.Store.View, node, id, Options, new(), _access.GetValueOrDefault(node), Remote.View)!;
        return new DiscoverySession(new ProxyNode()).Restore(ResourceKinds.InOrder.Select(
            type => new DeltaResponse { Type = type, Resources = { wanted.Resources.Of(type).Values.Select(r => r.Wire) } })).Snapshot!;
    }

    private sealed class Front(DirectoryMesh mesh, DiscoveryService service) : Wire.V1.Discovery.DiscoveryBase
    {
        public override Task StreamDeltas(
            IAsyncStreamReader<DeltaRequest> requestStream, IServerStreamWriter<DeltaResponse> responseStream, ServerCallContext context)
        {
            var (tap, node) = (new Tap(mesh, requestStream, responseStream), context.RequestHeaders.GetValue("node")!);
            return service.ServeAsync(tap, tap, context, new EndpointVisibility([Topic.Acl], () => mesh._access.GetValueOrDefault(node)));
        }
    }

    private sealed class Tap(DirectoryMesh mesh, IAsyncStreamReader<DeltaRequest> reader, IServerStreamWriter<DeltaResponse> writer)
        : IAsyncStreamReader<DeltaRequest>, IServerStreamWriter<DeltaResponse>
    {
        public DeltaRequest Current => reader.Current;

        public WriteOptions? WriteOptions { get; set; }

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (!await reader.MoveNext(cancellationToken))
                return false;

            mesh.Requests.Enqueue(Current.Clone());
            mesh.OnRequest?.Invoke(Current);
            return true;
        }

        public Task WriteAsync(DeltaResponse message) => WriteAsync(message, default);

        public Task WriteAsync(DeltaResponse message, CancellationToken cancellationToken)
        {
            if (message.Directory is { } page)
                mesh.Pages.Enqueue(page);
            if (message.Revisions is { } revisions)
                mesh.Revisions.Enqueue([.. revisions.Names]);

            return writer.WriteAsync(message, cancellationToken);
        }
    }
}
