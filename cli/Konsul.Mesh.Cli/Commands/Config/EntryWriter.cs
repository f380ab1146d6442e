using System.Text.Json;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.History;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Cli.Commands.Config;

/// <summary>Writes the entries of <c>config apply</c>: atomically if they fit into one request, and otherwise one at a time.</summary>
/// <param name="steps">In dependency order.</param>
internal sealed class EntryWriter(Invocation run, List<EntryChange> steps)
{
    /// <summary>The servers' limit. One that refuses a larger body may close the connection before its response is read.</summary>
    private const int MaxRequestBytes = 512 * 1024;

    private const string TooLarge = "the entries are too large for one write";

    public async Task WriteAsync()
    {
        if (steps.Count > 1)
        {
            if (await TryWriteSetAsync() is not { } obstacle)
                return;
            Renderer.WriteError(
                run.Environment.Error, $"konsulctl: warning: writing the entries one at a time, not atomically: {obstacle}\n");
        }

        foreach (var step in steps)
            await WriteOneAsync(step);
    }

    private static CliException Concurrent(string message) => new(CliExit.Failed, $"{message}; run the command again");

    /// <returns>Null if the set is written, or else why nothing is.</returns>
    private async Task<string?> TryWriteSetAsync()
    {
        try
        {
            return await SendWithPrimaryIndexesAsync();
        }
        catch (CliException e) when (e.Status == 409)
        {
            throw Concurrent(e.Message);
        }
        catch (CliException e) when (e.Status == 413)
        {
            return TooLarge;
        }
    }

    /// <summary>The indexes that were read in a secondary datacenter are not those that the primary compares.</summary>
    private async Task<string?> SendWithPrimaryIndexesAsync()
    {
        var localIndexes = steps.ConvertAll(step => step.Cas);
        try
        {
            return await SendSetAsync(localIndexes);
        }
        catch (CliException e) when (e.Status == 409)
        {
            var primaryIndexes = new List<ulong>();
            foreach (var step in steps)
                primaryIndexes.Add(await ConfigHistory.PrimaryIndexAsync(run, step));
            if (primaryIndexes.SequenceEqual(localIndexes))
                throw;
            return await SendSetAsync(primaryIndexes);
        }
    }

    private async Task<string?> SendSetAsync(List<ulong> indexes)
    {
        var request = new ApplyRequest
        {
            Entries = steps.ConvertAll(step => ConfigCommands.ToJson(step.After!)),
            Cas = steps.Select(step => step.Key).Zip(indexes).ToDictionary(),
        };
        var body = JsonSerializer.SerializeToUtf8Bytes(request, MeshJson.Default.ApplyRequest);
        if (body.Length > MaxRequestBytes)
            return TooLarge;

        // The entries' names are qualified already, so --namespace must not apply to them.
        var response = await run.Api.PostAsync(RevisionName.AddTo(run, $"{HistoryRoutes.Apply.Path}?ns=default"), body, run.Cancellation);
        run.Progress();
        return response.IsFound ? null : "this is not konsul-server";
    }

    private async Task WriteOneAsync(EntryChange step)
    {
        var response = await ConfigCommands.PutAsync(run, step.After!, step.Cas);
        if (response.Text != "true" && await ConfigHistory.PrimaryIndexAsync(run, step) is var index && index != step.Cas)
            response = await ConfigCommands.PutAsync(run, step.After!, index);
        run.Progress();
        if (response.Text != "true")
            throw Concurrent($"{step.Key} was modified concurrently");
    }
}
