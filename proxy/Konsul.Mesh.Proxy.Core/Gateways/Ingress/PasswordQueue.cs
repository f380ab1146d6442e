using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>Runs password checks, which are slow on purpose, so that no client can starve the others. Thread-safe.</summary>
/// <remarks>
/// One check runs at a time, on a thread of its own, so all of them together take one core and no thread that forwards requests.
/// Each client has a queue, and only the head of a queue waits for the core, so the clients take turns. After a check, its client pauses
/// for three times as long as the check took. That leaves three quarters of the core idle while one client is guessing.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle, and checks may outlive the engine.")]
internal sealed class PasswordQueue(TimeProvider time)
{
    public const int MaxChecksPerClient = 16;

    private const int MaxClients = 4096;
    private const int PauseFactor = 3;

    private readonly Dictionary<IPAddress, List<PendingCheck>> _clients = [];
    private readonly SemaphoreSlim _core = new(1);

    /// <param name="key">Equal for checks with the same result. Those of one client run once, as for the requests of one page.</param>
    /// <returns>Null if too many checks are waiting.</returns>
    public Task<bool>? TryEnqueue(IPAddress address, byte[] key, Func<bool> check)
    {
        var client = ClientOf(address);
        var pending = new PendingCheck(key, check);
        List<PendingCheck> queue = [pending];
        lock (_clients)
        {
            if (_clients.TryGetValue(client, out var existing))
                return TryJoin(existing, pending);
            if (_clients.Count >= MaxClients)
                return null;
            _clients.Add(client, queue);
        }

        _ = Task.Run(() => DrainAsync(client, queue));
        return pending.Result.Task;
    }

    private static Task<bool>? TryJoin(List<PendingCheck> queue, PendingCheck pending)
    {
        if (queue.Find(other => other.Key.AsSpan().SequenceEqual(pending.Key)) is { } same)
            return same.Result.Task;
        if (queue.Count >= MaxChecksPerClient)
            return null;

        queue.Add(pending);
        return pending.Result.Task;
    }

    /// <summary>An IPv6 client can choose among the addresses of a /64.</summary>
    private static IPAddress ClientOf(IPAddress address) => address switch
    {
        { IsIPv4MappedToIPv6: true } => address.MapToIPv4(),
        { AddressFamily: AddressFamily.InterNetworkV6 } => new IPAddress([.. address.GetAddressBytes()[..8], .. new byte[8]]),
        _ => address,
    };

    private async Task DrainAsync(IPAddress client, List<PendingCheck> queue)
    {
        while (HeadOrLeave(client, queue) is { } pending)
        {
            await _core.WaitAsync();
            var started = time.GetTimestamp();
            var run = Task.Factory.StartNew(pending.Check, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            await ((Task)run).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var duration = time.GetElapsedTime(started);
            _core.Release();

            lock (_clients)
            {
                queue.RemoveAt(0);
            }

            pending.Result.SetFromTask(run);
            await Task.Delay(PauseFactor * duration, time);
        }
    }

    /// <returns>Null if the queue is empty. The client is then forgotten.</returns>
    private PendingCheck? HeadOrLeave(IPAddress client, List<PendingCheck> queue)
    {
        lock (_clients)
        {
            if (queue.Count == 0)
                _clients.Remove(client);
            return queue.FirstOrDefault();
        }
    }

    private sealed record PendingCheck(byte[] Key, Func<bool> Check)
    {
        public TaskCompletionSource<bool> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
