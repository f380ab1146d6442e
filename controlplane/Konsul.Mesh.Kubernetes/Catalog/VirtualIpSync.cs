using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>
/// Gives each catalog service its <see cref="ServiceAddresses"/> as manual virtual IPs. Those without a port belong to the
/// operator and are kept.
/// </summary>
internal sealed class VirtualIpSync(
    ClusterCache cache, MeshedNamespaces meshed, ServerClient server, Action<SyncWarning> warn, TimeProvider time, ILogger log)
    : IReconciler
{
    private const string Path = "/v1/internal/service-virtual-ip";

    /// <summary>Concurrent writes share a Raft commit.</summary>
    private const int Workers = 16;
    private const int OlderServerLimit = 8;

    private volatile Dictionary<string, string[]> _stored = [];

    /// <summary>Chosen by a hash of the Service, whose writes must not overtake each other.</summary>
    private readonly SemaphoreSlim[] _turns = [.. Enumerable.Range(0, 4 * Workers).Select(_ => new SemaphoreSlim(1))];

    public static string ListPath(string cluster) => cluster.Length == 0 ? $"{Path}?ns=*" : $"{Path}?ns=*&cluster={cluster}";

    /// <summary>The addresses by qualified service name, from the response to <see cref="ListPath"/>.</summary>
    public static Dictionary<string, string[]> Parse(JsonNode? body) =>
        (body.Deserialize<Stored[]>() ?? []).ToDictionary(s => QualifiedName.Of(s.Namespace, s.ServiceName), s => s.ManualVIPs);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var queue = new WorkQueue<string>("Setting virtual IPs", time, log);
        Task? writing = null;
        cache.Services.Changed += OnService;
        cache.Nodes.Changed += OnNode;
        meshed.Changed += OnMeshed;
        await new ServerWatch(server, time, log).RunAsync(ListPath(cache.Name), body =>
        {
            _stored = Parse(body);
            var stored = _stored.SelectMany(s => s.Value.Where(HasPort).Select(address => (s.Key, address)));
            AddDifferences(stored, cache.Services.All.SelectMany(AddressesOf));
            writing ??= Task.WhenAll(
                queue.RunAsync(WriteAsync, Workers, cancellationToken),
                new PortHandover(cache, WriteAllAsync, time, log).RunAsync(cancellationToken));
            return Task.FromResult(ServerWatch.PauseAfter(_stored.Count));
        }, cancellationToken);
        cache.Services.Changed -= OnService;
        cache.Nodes.Changed -= OnNode;
        meshed.Changed -= OnMeshed;
        await (writing ?? Task.CompletedTask);

        void OnService(V1Service? old, V1Service? now) => AddDifferences(AddressesOf(old), AddressesOf(now));

        void OnNode(V1Node? old, V1Node? now)
        {
            if (!ServiceAddresses.OfNode(old).SequenceEqual(ServiceAddresses.OfNode(now)))
                AddDifferences([], cache.Services.All.Where(s => s.TcpPorts().Any(p => p.NodePort > 0)).SelectMany(AddressesOf));
        }

        void OnMeshed(string ns)
        {
            foreach (var (name, _) in cache.Services.InNamespace(ns).SelectMany(s => s.CatalogPorts()).Where(p => IsValid(p.Name)))
                queue.Add(name);
        }

        void AddDifferences(IEnumerable<(string Service, string Address)> before, IEnumerable<(string Service, string Address)> after)
        {
            var different = before.ToHashSet();
            different.SymmetricExceptWith(after);
            foreach (var (name, _) in different)
                queue.Add(name);
        }
    }

    /// <summary>
    /// A Service without a selector counts in every namespace, because it may stand for workloads outside the cluster. The API server's
    /// own Service is one, and is left out.
    /// </summary>
    private IEnumerable<(string Service, string Address)> AddressesOf(V1Service? service) =>
        service is null || (service.HasSelector() && !meshed.Contains(service.Namespace()))
            ? []
            : from port in PortAliases.Addressed(service)
              where port.Name != "kubernetes" && IsValid(port.Name)
              from address in ServiceAddresses.Of(service, port.Port, cache.Nodes.All, meshed.Contains(service.Namespace()) ? warn : null)
              select (port.Name, address.ToString());

    private async Task WriteAllAsync(V1Service service, CancellationToken cancellationToken)
    {
        foreach (var name in AddressesOf(service).Select(a => a.Service).Distinct())
            await WriteAsync(name, cancellationToken);
    }

    /// <summary>
    /// A name that has lost its addresses is written after the Service's other names. One that takes an address over does so in a single
    /// write, and the address is never unassigned.
    /// </summary>
    private async Task WriteAsync(string qualified, CancellationToken cancellationToken)
    {
        var (ns, service) = (QualifiedName.NamespaceOf(qualified), ServiceFacts.ServiceOf(QualifiedName.NameOf(qualified)));
        var turn = _turns[(uint)HashCode.Combine(ns, service) % _turns.Length];
        await turn.WaitAsync(cancellationToken);
        try
        {
            var wanted = AddressesOf(cache.Services.Get(ns, service)).ToLookup(a => a.Service, a => a.Address);
            var successors = wanted.Contains(qualified) ? [] : wanted.Select(other => other.Key);
            foreach (var name in successors.Append(qualified))
                await StoreAsync(name, wanted[name], cancellationToken);
        }
        finally
        {
            turn.Release();
        }
    }

    private async Task StoreAsync(string qualified, IEnumerable<string> addresses, CancellationToken cancellationToken)
    {
        var (ns, name) = QualifiedName.Split(qualified);
        string[] all = [.. _stored.GetValueOrDefault(qualified, []).Where(address => !HasPort(address)), .. addresses];
        try
        {
            await PutAsync(all);
        }
        catch (ServerException e) when (e.Status == 400 && all.Length > OlderServerLimit)
        {
            // The cluster IPs must not wait for the servers' upgrade.
            await PutAsync(all[..OlderServerLimit]);
            throw;
        }

        Task PutAsync(string[] list)
        {
            var body = new JsonObject { ["ServiceName"] = name, ["ManualVIPs"] = new JsonArray([.. list.Select(a => (JsonNode)a)]) };
            if (cache.Name.Length > 0)
                body["Cluster"] = cache.Name;
            return server.PutAsync($"{Path}?ns={Uri.EscapeDataString(ns)}", body, cancellationToken);
        }
    }

    private static bool IsValid(string qualified) =>
        ServiceFacts.CheckName(QualifiedName.NamespaceOf(qualified), QualifiedName.NameOf(qualified)) is null;

    private static bool HasPort(string address) => IPEndPoint.TryParse(address, out var endpoint) && endpoint.Port > 0;

    private sealed record Stored(string ServiceName, string[] ManualVIPs, string Namespace = Names.DefaultNamespace);
}
