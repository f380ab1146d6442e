using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>Applies as much of a response as the proxy can take. Not thread-safe.</summary>
/// <param name="apply">See <see cref="DiscoveryClientOptions.Apply"/>.</param>
internal sealed class ResponseApplier(DiscoverySession session, Func<ProxySnapshot, ValueTask<string?>> apply)
{
    /// <returns>Null if the response is to be accepted, and otherwise the reason for its NACK.</returns>
    public async Task<string?> ApplyAsync(DeltaResponse response)
    {
        var step = session.Receive(response);
        if (step.IsTooLarge)
        {
            // Each part releases what it replaces, so an edit of many resources may fit although it does not fit at once.
            var isWhole = await ApplyInPartsAsync(response, triesAfterRemoval: true);
            return isWhole ? null : session.Shortfall ?? step.Refusal;
        }

        var refusal = step.Refusal;
        if (refusal is null && step.Snapshot is { } snapshot && (refusal = await apply(snapshot)) is not null)
        {
            await ApplyInPartsAsync(response, triesAfterRemoval: false);
        }

        // An invalid service keeps its last valid version and does not hold back the others.
        if (refusal is null && response.Type == ResourceType.Directory)
        {
            session.Keep();
            refusal = session.Current.DirectoryShortfalls.Any()
                ? session.Shortfall
                : session.Current.Loaded.Values.FirstOrDefault(service => service.Error is not null)?.Error;
        }

        return refusal;
    }

    /// <summary>Applies the removals, which make room, and then the resources. A snapshot needs its own listener, so that leads.</summary>
    /// <returns>Whether all of it was applied.</returns>
    private async Task<bool> ApplyInPartsAsync(DeltaResponse response, bool triesAfterRemoval)
    {
        Resource[] resources = [.. response.Resources.OrderBy(r => r.Name is not (ResourceNames.Inbound or ResourceNames.Gateway))];
        var hasRemovals = response.Removed.Count > 0;
        var isRemoved = !hasRemovals || await TryAsync([], response.Removed);
        var isApplied = (hasRemovals && triesAfterRemoval && await TryAsync(resources, [])) || await BisectAsync(resources);
        return isRemoved && isApplied;
    }

    /// <summary>Applies all but the failing resources, so that one problem, such as a port in use, does not block the rest.</summary>
    /// <param name="refused">Resources that have been rejected together.</param>
    /// <returns>Whether none failed.</returns>
    private async Task<bool> BisectAsync(Resource[] refused)
    {
        if (refused.Length < 2)
        {
            return false;
        }

        var isWhole = true;
        foreach (var half in new[] { refused[..(refused.Length / 2)], refused[(refused.Length / 2)..] })
        {
            isWhole &= await TryAsync(half, []) || await BisectAsync(half);
        }

        return isWhole;
    }

    private async Task<bool> TryAsync(Resource[] part, IEnumerable<string> removed)
    {
        var step = session.ReceivePart(part, removed);
        var isGood = step.Refusal is null && (step.Snapshot is not { } snapshot || await apply(snapshot) is null);
        if (isGood)
        {
            session.Keep();
        }

        return isGood;
    }
}
