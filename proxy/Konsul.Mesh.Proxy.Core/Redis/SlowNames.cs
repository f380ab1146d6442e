using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using StackExchange.Redis.Configuration;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>
/// Lets the client connect to a host whose name takes longer to resolve than its attempts last. Those are short so that a failover is
/// quick, and each would start the lookup over. Here a lookup outlives its attempt, and the next attempt dials what it found.
/// </summary>
internal sealed class SlowNames(Func<string, Task<IPAddress[]>> resolve, TimeProvider time) : Tunnel
{
    private static readonly TimeSpan QuickLookup = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<string, Host> _hosts = new(StringComparer.OrdinalIgnoreCase);

    public override async ValueTask<EndPoint?> GetSocketConnectEndpointAsync(EndPoint endpoint, CancellationToken cancellationToken)
    {
        if (endpoint is not DnsEndPoint name)
        {
            return endpoint;
        }

        var host = _hosts.GetOrAdd(name.Host, _ => new Host());
        var isNew = !host.IsLookingUp;
        var lookup = host.LookUp(() => resolve(name.Host));
        await ((Task)lookup).WaitAsync(QuickLookup, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // With a quick name, the socket tries all of its addresses within one attempt.
        var isQuick = isNew && lookup.IsCompleted && await lookup;
        return !isQuick && host.NextAddress() is { } address ? new IPEndPoint(address, name.Port) : name;
    }

    private sealed class Host
    {
        private readonly Lock _lock = new();
        private volatile IPAddress[] _addresses = [];
        private Task<bool> _lookup = Task.FromResult(false);
        private uint _attempts;

        public bool IsLookingUp => !_lookup.IsCompleted;

        /// <summary>Starts a lookup unless one is under way.</summary>
        /// <returns>Whether it has succeeded.</returns>
        public Task<bool> LookUp(Func<Task<IPAddress[]>> resolve)
        {
            lock (_lock)
            {
                return _lookup = _lookup.IsCompleted ? RunAsync(resolve) : _lookup;
            }
        }

        /// <summary>The addresses of the last successful lookup in turn; null before it.</summary>
        public IPAddress? NextAddress() =>
            _addresses is [_, ..] addresses ? addresses[(Interlocked.Increment(ref _attempts) - 1) % addresses.Length] : null;

        private async Task<bool> RunAsync(Func<Task<IPAddress[]>> resolve)
        {
            try
            {
                _addresses = await resolve();
                return true;
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                return false;
            }
        }
    }
}
