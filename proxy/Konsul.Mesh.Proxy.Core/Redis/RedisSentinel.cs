using Konsul.Mesh.Proxy.Core.Configuration;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>
/// Polls Sentinels for the address of the primary. The client's own Sentinel mode is not used: it blocks threads during a failover and
/// gives up if the Sentinels or the primary are down at startup.
/// </summary>
internal sealed class RedisSentinel(RedisOptions options, RedisConfiguration configuration, TimeProvider time, ILogger log)
{
    /// <summary>A manual failover leaves the old primary writable for a while, so the Sentinels are polled even while it is up.</summary>
    private static readonly TimeSpan IntervalWhileUp = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IntervalWhileDown = TimeSpan.FromMilliseconds(250);

    /// <summary>Runs until canceled. While no Sentinel responds, the last known primary stays in use.</summary>
    /// <param name="switchTo">Called with HOST:PORT whenever the primary changes.</param>
    /// <param name="isUp">Whether the current primary accepts commands.</param>
    /// <param name="stop">Ends polling.</param>
    public async Task FollowAsync(Func<string, Task> switchTo, Func<bool> isUp, CancellationToken stop)
    {
        var settings = configuration.ForSentinels();
        using var sentinels = await ConnectionMultiplexer.ConnectAsync(settings).WaitAsync(stop);
        var (current, reported) = ("", "");
        while (true)
        {
            var replies = await Task.WhenAll(sentinels.GetServers().Where(s => s.IsConnected).Select(QueryAsync)).WaitAsync(stop);

            // A Sentinel that was cut off from the others still names the old primary, so the most votes win. A tie goes to the
            // current primary while it works.
            var keepsCurrent = isUp();
            var primary = replies.Select(r => r.Primary).OfType<string>().CountBy(address => address)
                .OrderByDescending(v => v.Value).ThenByDescending(v => v.Key == current ? keepsCurrent : !keepsCurrent)
                .FirstOrDefault().Key;
            if (primary is null)
            {
                var reason = replies.Length > 0
                    ? string.Join("; ", replies.Select(r => r.Error).Order(StringComparer.Ordinal))
                    : await RedisDiagnosis.ExplainAsync(sentinels, settings, time, stop);
                if (reason.Length > 0 && reason != reported && !stop.IsCancellationRequested)
                {
                    log.LogWarning("No Sentinel names the Redis primary {Master}: {Reason}", options.SentinelMaster, reason);
                    reported = reason;
                }
            }
            else
            {
                reported = "";
                if (primary != current)
                {
                    log.LogInformation("The Redis primary {Master} is at {Address}.", options.SentinelMaster, primary);
                    await switchTo(primary);
                    current = primary;
                }
            }

            await Task.Delay(isUp() || reported.Length > 0 ? IntervalWhileUp : IntervalWhileDown, time, stop);
        }
    }

    private async Task<(string? Primary, string? Error)> QueryAsync(IServer sentinel)
    {
        var address = EndPointCollection.ToString(sentinel.EndPoint);
        try
        {
            return await sentinel.SentinelGetMasterAddressByNameAsync(options.SentinelMaster) is { } primary
                ? (EndPointCollection.ToString(primary), null)
                : (null, $"{address} does not monitor it");
        }
        catch (Exception e) when (RedisNode.IsFailure(e))
        {
            return (null, $"{address}: {e.Message}");
        }
    }
}
