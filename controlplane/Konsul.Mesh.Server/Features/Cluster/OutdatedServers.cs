using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Rollouts;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Cluster;

/// <summary>
/// Keeps this server from working beside one that is older than the <see cref="SupportedVersions"/>, which would misread its commands.
/// Not thread-safe.
/// <para>
/// No handshake names a server's version, and on etcd there is none. The version is known only from the member record, which a server
/// writes at every start. So an old record means either a running old server, or a stopped one that may return as any version.
/// </para>
/// <para>
/// Whoever comes second gives way. A starting server writes nothing but its own record while an old one runs, so that an upgrade which
/// skips a release leaves the old cluster working. Once it has started, it appends a fence for each old record: a command that changes
/// nothing, and that no outdated release can decode. An old server stops at that entry, and logs that it must be upgraded.
/// </para>
/// </summary>
/// <param name="isRunning">Whether another server's process is there, whatever its version.</param>
internal sealed class OutdatedServers(
    ReplicatedState state, string ownId, Func<ServerMember, CancellationToken, Task<bool>> isRunning, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Upgraded servers that start together replace their old records within this time, which needs no reaction.</summary>
    private static readonly TimeSpan QuietWait = TimeSpan.FromSeconds(3);

    /// <summary>Its kind is new in the oldest supported release, and no service has an empty name.</summary>
    private static readonly ForgetRejection Fence = new() { Service = "", Version = "" };

    /// <summary>By server ID, the index of its liveness check when it was last fenced off.</summary>
    private readonly Dictionary<string, ulong> _fenced = [];

    /// <summary>Returns once no server with an old record is running. Call it after this server has written its own record.</summary>
    /// <param name="yieldLeadership">Lets the given server lead, because a waiting server does none of a leader's work.</param>
    public async Task WaitUntilStoppedAsync(Func<ServerMember, CancellationToken, Task> yieldLeadership, CancellationToken cancellation)
    {
        var started = time.GetTimestamp();
        HashSet<string> logged = [];
        while (await FindRunningAsync(cancellation) is { } server)
        {
            var isLasting = time.GetElapsedTime(started) >= QuietWait;
            if (isLasting && logged.Add(server.Id))
            {
                log.LogError("{Refusal}", SupportedVersions.Refusal($"This server waits for {server.Name}, which runs", server.Version));
            }

            if (isLasting)
            {
                await yieldLeadership(server, cancellation);
            }

            await Task.Delay(PollInterval, time, cancellation);
        }
    }

    /// <summary>
    /// Appends a fence for each old record that has none yet. A server that returns may skip its fence by installing a snapshot, but its
    /// return changes its liveness check, and so brings another.
    /// </summary>
    /// <exception cref="ApiException">The write failed.</exception>
    public async Task FenceOffAsync(CancellationToken cancellation)
    {
        foreach (var server in WithOldRecords())
        {
            var liveness = state.View.Catalog.Check(server.Name, LivenessChecks.NodeCheckId)?.ModifyIndex ?? 0;
            if (_fenced.TryGetValue(server.Id, out var fencedAt) && fencedAt == liveness)
            {
                continue;
            }

            await state.AppendAsync(Fence, cancellation);
            _fenced[server.Id] = liveness;
            log.LogWarning("{Refusal}", SupportedVersions.Refusal($"The server {server.Name} last ran", server.Version));
        }

        // An upgraded server may be rolled back without a change of its liveness check.
        foreach (var upgraded in _fenced.Keys.Except(WithOldRecords().Select(server => server.Id)).ToList())
        {
            _fenced.Remove(upgraded);
        }
    }

    private List<ServerMember> WithOldRecords() =>
        [.. state.View.Cluster.Servers.Where(server => server.Id != ownId && SupportedVersions.IsOutdated(server.Version))];

    private async Task<ServerMember?> FindRunningAsync(CancellationToken cancellation)
    {
        var servers = WithOldRecords();
        var running = await Task.WhenAll(servers.Select(server => isRunning(server, cancellation)));
        return servers.Where((_, position) => running[position]).FirstOrDefault();
    }
}
