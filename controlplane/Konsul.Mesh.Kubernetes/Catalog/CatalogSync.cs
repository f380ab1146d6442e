using System.Threading.Channels;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>Keeps the pods of the meshed namespaces in the catalog. Events drive the writes; rereading the catalog repairs drift.</summary>
internal sealed class CatalogSync(
    ClusterCache cache, MeshedNamespaces meshed, ServerClient server, Action<SyncWarning> warn, TimeProvider time, ILogger log)
    : IReconciler
{
    private readonly WriteBarrier.Writer _barrier = cache.Writes.Join();
    private readonly Condition _failing = new(log, "background-job", Condition.RemoveCause);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var term = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var wakes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
        var dumps = Channel.CreateBounded<CatalogDump>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest });
        var audits = new ServerWatch(server, time, log).RunAsync(CatalogDump.Path, nodes =>
        {
            dumps.Writer.TryWrite(CatalogDump.Parse(nodes.AsArray(), cache.Name));
            wakes.Writer.TryWrite(true);
            return Task.FromResult(ServerWatch.PauseAfter(nodes.AsArray().Count));
        }, term.Token);
        try
        {
            var initial = await dumps.Reader.ReadAsync(cancellationToken);
            using var desired = new DesiredCatalog(cache, meshed, () => wakes.Writer.TryWrite(true));
            using var departing = new DepartingPods(desired.HasUnmeshedPod, desired.Recheck, time);
            var writer = new CatalogWriter(desired, initial, server, warn) { Departing = departing };
            _barrier.Wake = () => wakes.Writer.TryWrite(true);
            for (var failures = 0; ;)
            {
                if (dumps.Reader.TryRead(out var dump))
                    writer.Audit(dump);
                try
                {
                    _barrier.BeginPass();
                    if (!await writer.WriteAsync(cancellationToken))
                    {
                        _barrier.EndPass();
                        _failing.Clear();
                        await wakes.Reader.ReadAsync(cancellationToken);
                    }

                    failures = 0;
                }
                catch (Exception e) when (e is ServerException or HttpRequestException or IOException)
                {
                    _failing.Fail($"Writing pods to the catalog fails: {e.Message}");
                    if (++failures % 30 == 3)
                        log.LogWarning("Writing pods to the catalog failed, retrying: {Reason}", e.Message);
                    await Task.Delay(Backoff.After(failures), time, cancellationToken);
                }
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
        finally
        {
            await term.CancelAsync();
            await audits;
        }
    }
}
