using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>
/// Replays queued writes in order, each with its writer's token and a CAS. Where a key changed meanwhile, the servers' value wins.
/// </summary>
internal sealed class QueueDrainer(
    WriteQueue queue, ServerClient servers, WatchCache cache, AgentMetrics metrics, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Condition _stuck =
        new(log, "write-queue", "Later writes wait behind it. `/v1/agent/edge` on the agent shows the queue.") { IsError = true };

    private int _failures;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (true)
        {
            Task[] changes = [queue.Changed.Next, servers.Changed.Next];
            if (!servers.IsOnline || queue.Pending.IsEmpty)
                await Signal.WaitAsync(changes, Timeout.InfiniteTimeSpan, time, cancellation);
            else if (await TryReplayOldestAsync(cancellation))
                _stuck.Clear();
            else
                await Task.Delay(RetryInterval, time, cancellation);
        }
    }

    /// <returns>False to retry later.</returns>
    private async Task<bool> TryReplayOldestAsync(CancellationToken cancellation)
    {
        try
        {
            var oldest = queue.ReadOldest();
            queue.Problem = null;
            if (oldest is { } write)
                return await TryReplayAsync(write, cancellation);
            log.LogWarning("Skipping the offline write to {Key}, whose file is gone.", NamespacedKey.Split(queue.Pending[0].Key).Name);
            queue.Complete(index: null);
            return true;
        }
        catch (Exception e) when (e is ApiException or IOException or UnauthorizedAccessException)
        {
            queue.Problem = e.Message;
            _stuck.Fail($"The queue of offline writes is stuck until this file is mended or moved: {e.Message}");
            log.Log(BackoffPolicy.LevelOf(++_failures), "The write queue is stuck until this file is mended or moved: {Reason}", e.Message);
            return false;
        }
    }

    private async Task<bool> TryReplayAsync(QueuedWrite write, CancellationToken cancellation)
    {
        var (response, current) = await ReadAsync(write, cancellation);
        var index = current?.ModifyIndex ?? 0;
        var isUnchanged = write.Expected is { } expected ? index == expected : index <= write.Seen;
        if (response.Status is 200 or 404 && isUnchanged && (write.Value is not null || current is not null))
        {
            var ttl = write.Ttl > TimeSpan.Zero ? $"&ttl={DurationText.Format(write.Ttl)}" : "";
            var target = KvTarget.Of(write.Key, $"cas={index}&flags={write.Flags}{ttl}");
            var method = write.Value is null ? HttpMethod.Delete : HttpMethod.Put;
            response = await servers.SendAsync(method, target, write.Token, write.Value, ServerClient.Timeout, cancellation);
            if (response.Status == 200)
            {
                var isWritten = response.Text.Trim() == "true";
                (response, current) = await ReadAsync(write, cancellation);
                if (isWritten && !response.IsTransient && !Matches(write, current))
                    return Finish(write, conflict: null, index: null);
            }
        }

        _failures = response.IsTransient ? _failures + 1 : 0;
        if (_failures > 0)
        {
            log.Log(
                BackoffPolicy.LevelOf(_failures), "Retrying the offline write to {Key} ({Count} queued): {Status} {Reason}",
                NamespacedKey.Split(write.Key).Name, queue.Pending.Count, response.Status, response.Text);
            _stuck.Fail($"The servers keep failing the oldest offline write, with the status {response.Status}.");
            return false;
        }

        // An equal value is no conflict, and makes a replay after a crash harmless.
        return Finish(
            write,
            response.Status is not (200 or 404) ? $"The servers refused it: {response.Text}"
                : Matches(write, current) ? null
                : current is null ? "The key was deleted on the servers"
                : $"The key was changed on the servers, at index {current.ModifyIndex}",
            current?.ModifyIndex ?? 0);
    }

    private static bool Matches(QueuedWrite write, KnownKey? current) => write.Value is null
        ? current is null
        : current is not null && current.Flags == write.Flags && current.Value.AsSpan().SequenceEqual(write.Value);

    private bool Finish(QueuedWrite write, string? conflict, ulong? index)
    {
        var target = KvTarget.Of(write.Key);
        cache.Invalidate(KvTarget.Parse(target).Affects);
        cache.Open(target, write.Token);
        try
        {
            if (conflict is null)
                queue.Complete(index);
            else
                queue.Reject(conflict);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.LogError("Cannot update the write queue: {Reason}", e.Message);
            _stuck.Fail($"Cannot update the queue of offline writes: {e.Message}");
            return false;
        }

        metrics.Drained.With(conflict is null ? "applied" : "conflict").Inc();
        if (conflict is not null)
            log.LogWarning("The offline write to {Key} was not applied. {Reason}", NamespacedKey.Split(write.Key).Name, conflict);
        return true;
    }

    private async Task<(BufferedResponse, KnownKey?)> ReadAsync(QueuedWrite write, CancellationToken cancellation)
    {
        var target = KvTarget.Of(write.Key);
        var response = await servers.GetAsync(target, write.Token, cancellation);
        return (response, KvTarget.Parse(target).EntriesIn(response).FirstOrDefault());
    }
}
