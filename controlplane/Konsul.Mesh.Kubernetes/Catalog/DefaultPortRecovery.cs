using System.Net;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>
/// Reads each Service's <see cref="DefaultPort"/> and <see cref="PortAliases"/> back from the catalog when a replica becomes the leader,
/// and then starts the reconcilers that name ports.
/// </summary>
internal sealed class DefaultPortRecovery(ClusterCache cache, MeshedNamespaces meshed, ServerClient server, TimeProvider time, ILogger log)
    : IReconciler
{
    /// <summary>They start once the ports are known.</summary>
    public IReadOnlyList<IReconciler> Writers { get; init; } = [];

    /// <summary>They also start if the servers fail, in order to report that in their resources' status.</summary>
    public IReadOnlyList<IReconciler> Reporters { get; init; } = [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var term = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var isRecovered = await TryRecoverAsync(attempt: 1, term.Token);
        var running = Reporters.Select(Start).ToList();
        for (var attempt = 2; !isRecovered && !term.IsCancellationRequested; attempt++)
        {
            await Task.Delay(ServerWatch.RetryInterval, time, term.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            isRecovered = await TryRecoverAsync(attempt, term.Token);
        }

        await Task.WhenAll(isRecovered ? [.. running, .. Writers.Select(Start)] : running);

        // A reconciler that fails ends the others, so that the failure reaches the caller.
        Task Start(IReconciler reconciler) => Task.Run(
            async () =>
            {
                try
                {
                    await reconciler.RunAsync(term.Token);
                }
                finally
                {
                    await term.CancelAsync();
                }
            },
            CancellationToken.None);
    }

    private async Task<bool> TryRecoverAsync(int attempt, CancellationToken cancellationToken)
    {
        try
        {
            var addresses = VirtualIpSync.Parse(await server.GetAsync(VirtualIpSync.ListPath(cache.Name), cancellationToken));
            var registered = await ReadHeadlessAsync(cancellationToken);
            cache.Services.UpdateAll(s => IsHeadless(s) ? FromInstances(s, registered) : FromAddresses(s, addresses));
            var byService = addresses.ToLookup(stored => ServiceOf(stored.Key));
            cache.Services.UpdateAll(s => PortAliases.Recover(s, byService[(s.Namespace(), s.Name())]));
            return true;
        }
        catch (Exception e) when (e is ServerException or HttpRequestException or IOException or OperationCanceledException)
        {
            if (attempt % 240 == 20)
                log.LogWarning("Reading the catalog failed, retrying: {Reason}", e.Message);
            return false;
        }
    }

    /// <summary>The services that pods provide, in the namespaces with a headless Service.</summary>
    private async Task<HashSet<string>> ReadHeadlessAsync(CancellationToken cancellationToken)
    {
        HashSet<string> names = [];
        foreach (var ns in meshed.All.Where(ns => cache.Services.InNamespace(ns).Any(IsHeadless)))
        {
            var path = $"/v1/catalog/services?ns={ns}&node-meta={KubernetesCatalog.NamespaceKey}:{ns}";
            names.UnionWith(((await server.GetAsync(path, cancellationToken))?.AsObject() ?? []).Select(s => QualifiedName.Of(ns, s.Key)));
        }

        return names;
    }

    private static V1Service FromAddresses(V1Service service, Dictionary<string, string[]> addresses)
    {
        var number = NumberOf(null);
        var candidates = service.TcpPorts().Where(port => NumberOf(port.Name ?? "") is null).ToList();
        var previous = number is null ? null : candidates.Find(port => port.Port == number) ?? candidates.FirstOrDefault();
        return DefaultPort.Choose(service, previous, port => !candidates.Contains(port));

        int? NumberOf(string? port) => addresses.GetValueOrDefault(NameOf(service, port), []).Select(IPEndPoint.Parse)
            .FirstOrDefault(address => address.Port > 0 && service.ClusterAddresses().Contains(address.Address))?.Port;
    }

    private static V1Service FromInstances(V1Service service, HashSet<string> registered)
    {
        var previous = service.TcpPorts().Prepend(DefaultPort.Of(service)).FirstOrDefault(port => port is not null && !IsSecondary(port));
        return DefaultPort.Choose(service, previous, IsSecondary);

        bool IsSecondary(V1ServicePort port) => registered.Contains(NameOf(service, port.Name ?? ""));
    }

    private static (string Namespace, string Name) ServiceOf(string qualified) =>
        (QualifiedName.NamespaceOf(qualified), ServiceFacts.ServiceOf(QualifiedName.NameOf(qualified)));

    private static string NameOf(V1Service service, string? port) =>
        KubernetesCatalog.ServiceName(service.Namespace(), service.Name(), isDefaultPort: port is null, port);

    private static bool IsHeadless(V1Service service) => !service.ClusterAddresses().Any();
}
