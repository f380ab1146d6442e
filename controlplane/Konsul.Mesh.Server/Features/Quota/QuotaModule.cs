using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Scheduling;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Quota;

/// <summary>Gives back the memory and the disk space of records that the state no longer needs.</summary>
internal sealed class QuotaModule
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly ServerContext _server;
    private readonly ValueLog _values;
    private readonly ShrinkSnapshots _snapshots;
    private readonly ILogger _log;

    public QuotaModule(ServerContext server, ValueLog values)
    {
        (_server, _values, _log) = (server, values, server.Logger<QuotaModule>());
        _snapshots = new ShrinkSnapshots(server.State);
        server.Own(new QuotaMetrics(server.Parts.Metrics)).Watch(server.State, server.Quota);
    }

    public void Start()
    {
        var settings = _server.Settings;
        if (settings.Quota > settings.Memory.Quota)
        {
            _log.LogWarning(
                "--state-quota-mib is above the {Safe} that a memory limit of {Limit} holds. That is safe only for keys with large values; "
                + "other records need a limit of {Needed}",
                SizeText.Of(settings.Memory.Quota), settings.Memory, MemoryLimit.For(settings.Quota - 1));
        }

        Repeat("Cannot compact the history", new HistoryCompactor(_server.State, _server.Quota).RunAsync);
        Repeat("Cannot delete old tombstones", new TombstoneLimit(_server.State, _server.Quota).RunAsync);
        Repeat("Cannot take a snapshot of the smaller state", _snapshots.RunAsync);
        Repeat("Cannot compact the value log", CompactValuesAsync);
    }

    private void Repeat(string what, Func<CancellationToken, Task> round) =>
        _server.Own(new PeriodicTask(what, round, Interval, _server.Time, _log)).Start();

    private Task CompactValuesAsync(CancellationToken cancellation)
    {
        // A segment's file closes when it is collected, and an idle server would not collect for hours.
        if (_values.Compact(_server.State.View))
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        return Task.CompletedTask;
    }
}
