using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>Keeps <see cref="ProxyConfiguration.Revisions"/> current, and logs each new name.</summary>
/// <param name="applied">Called when a response has changed the names.</param>
internal sealed class RevisionReceiver(DiscoverySession session, ServiceLoader services, ILogger log, Action applied)
{
    /// <summary>Takes a response without a type: new names, or the echo of a probe.</summary>
    public async Task HandleAsync(DeltaResponse response, CacheWriter? writer)
    {
        if (response.Revisions is not { } revisions)
            return;

        await services.ExclusiveAsync(() =>
        {
            Set(revisions.Names);
            if (session.Snapshot.Version > 0)
                writer?.Offer(session.Current);

            applied();
            return Task.FromResult(true);
        });
    }

    /// <summary>Call within <see cref="ServiceLoader.ExclusiveAsync"/>.</summary>
    /// <param name="names">Newest first.</param>
    public void Set(IEnumerable<string> names)
    {
        var revisions = RevisionNamesMapping.Limit(names);
        foreach (var name in revisions.Except(session.Current.Revisions).Reverse())
            log.LogInformation("Applied the configuration revision \"{Revision}\".", name);

        session.Current = session.Current with { Revisions = revisions };
    }
}
