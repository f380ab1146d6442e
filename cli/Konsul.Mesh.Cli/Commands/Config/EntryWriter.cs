using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Config;

/// <summary>Writes the entries of <c>config apply</c>: atomically if they fit into one write, and otherwise in sets that do.</summary>
/// <param name="steps">In dependency order, which is also the order of the writes.</param>
internal sealed class EntryWriter(Invocation run, List<EntryChange> steps)
{
    private const string TooLargeWarning = "writing the entries in several sets, not atomically: they are too large for one write";
    private const string NoSetsWarning = "writing the entries one at a time, not atomically: this is not konsul-server";

    private readonly HashSet<string> _warnings = [];
    private bool _takesSets = true;

    /// <summary>How many steps, from the first, the servers have confirmed.</summary>
    private int _written;

    /// <summary>How many steps after those are in a write that the servers have neither confirmed nor refused.</summary>
    private int _inDoubt;

    private enum SetResult
    {
        Written,
        TooLarge,
        Unsupported,
    }

    public async Task WriteAsync()
    {
        var sets = EntryBatches.Split(steps);
        if (sets.Count > 1)
            Warn(TooLargeWarning);
        try
        {
            foreach (var set in sets)
                await WriteAsync(set);
        }
        finally
        {
            var isAtomic = _warnings.Count == 0;
            if (!isAtomic && _written < steps.Count)
                ReportPartialWrite();
        }
    }

    private static CliException Concurrent(string message) => new(CliExit.Failed, $"{message}; run the command again");

    /// <summary>Halves a set that the servers find too large: only they know its size in their log, and the cost of its patterns.</summary>
    private async Task WriteAsync(List<EntryChange> set)
    {
        if (set.Count == 1 || !_takesSets)
        {
            foreach (var step in set)
                await WriteOneAsync(step);
            return;
        }

        switch (await TryWriteSetAsync(set))
        {
            case SetResult.Written:
                _written += set.Count;
                break;
            case SetResult.TooLarge:
                Warn(TooLargeWarning);
                await WriteAsync(set[..(set.Count / 2)]);
                await WriteAsync(set[(set.Count / 2)..]);
                break;
            case SetResult.Unsupported:
                Warn(NoSetsWarning);
                _takesSets = false;
                await WriteAsync(set);
                break;
        }
    }

    private async Task<SetResult> TryWriteSetAsync(List<EntryChange> set)
    {
        try
        {
            return await SendWithPrimaryIndexesAsync(set);
        }
        catch (CliException e) when (e.Status == 409)
        {
            throw Concurrent(e.Message);
        }
        catch (CliException e) when (e.Status == 413)
        {
            return SetResult.TooLarge;
        }
    }

    /// <summary>The indexes that were read in a secondary datacenter are not those that the primary compares.</summary>
    private async Task<SetResult> SendWithPrimaryIndexesAsync(List<EntryChange> set)
    {
        var localIndexes = set.ConvertAll(step => step.Cas);
        try
        {
            return await SendSetAsync(set, localIndexes);
        }
        catch (CliException e) when (e.Status == 409)
        {
            var primaryIndexes = new List<ulong>();
            foreach (var step in set)
                primaryIndexes.Add(await ConfigHistory.PrimaryIndexAsync(run, step));
            if (primaryIndexes.SequenceEqual(localIndexes))
                throw;
            return await SendSetAsync(set, primaryIndexes);
        }
    }

    private async Task<SetResult> SendSetAsync(List<EntryChange> set, List<ulong> indexes)
    {
        var body = EntryBatches.Request(set, indexes);
        if (body.Length > EntryBatches.MaxRequestBytes)
            return SetResult.TooLarge;

        // The entries' names are qualified already, so --namespace must not apply to them.
        var path = RevisionName.AddTo(run, $"{HistoryRoutes.Apply.Path}?ns=default");
        var response = await SendAsync(set.Count, () => run.Api.PostAsync(path, body, run.Cancellation));
        return response.IsFound ? SetResult.Written : SetResult.Unsupported;
    }

    private async Task WriteOneAsync(EntryChange step)
    {
        var response = await SendAsync(1, () => ConfigCommands.PutAsync(run, step.After!, step.Cas));
        if (response.Text != "true" && await ConfigHistory.PrimaryIndexAsync(run, step) is var index && index != step.Cas)
            response = await SendAsync(1, () => ConfigCommands.PutAsync(run, step.After!, index));
        if (response.Text != "true")
            throw Concurrent($"{step.Key} was modified concurrently");
        _written++;
    }

    /// <summary>A 4xx status or 507 proves that nothing was written. After another failure, the write may have been committed.</summary>
    private async Task<T> SendAsync<T>(int entries, Func<Task<T>> send)
    {
        _inDoubt = entries;
        try
        {
            var response = await send();
            _inDoubt = 0;
            run.Progress();
            return response;
        }
        catch (CliException e) when (e.Status is (>= 400 and < 500) or 507 || e.Code == CliExit.PermissionDenied)
        {
            _inDoubt = 0;
            throw;
        }
    }

    private void Warn(string warning)
    {
        if (_warnings.Add(warning))
            Renderer.WriteError(run.Environment.Error, $"konsulctl: warning: {warning}\n");
    }

    private void ReportPartialWrite()
    {
        var doubt = _inDoubt > 0 ? $", and possibly {_inDoubt} more" : "";
        string[] lines =
        [
            .. steps.Take(_written).Select(step => $"written: {step.Key}"),
            .. steps.Skip(_written).Take(_inDoubt).Select(step => $"possibly written: {step.Key}"),
            $"Wrote {_written} of {steps.Count} entries{doubt}. Once the cause is removed, the same command writes the rest.",
        ];
        Renderer.WriteError(run.Environment.Error, TableView.PrintableLines(lines));
    }
}
