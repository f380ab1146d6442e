using Microsoft.Extensions.Logging;
using StackExchange.Redis;
using Condition = Konsul.Mesh.Telemetry.Conditions.Condition;

namespace Konsul.Mesh.Kubernetes.Redis;

/// <summary>Polls Redis to keep the namespaces' users in it, because a restart forgets them.</summary>
/// <param name="connect">Returns null while namespaces have no users of their own.</param>
/// <param name="sync">Writes the current users.</param>
internal sealed class RedisUserSync(
    Func<CancellationToken, Task<RedisAdmin?>> connect, Func<RedisAdmin, Task> sync, TimeProvider time, ILogger log)
{
    /// <summary>A new connection picks up changed settings and new nodes, and overwrites users that were edited.</summary>
    private const int PollsPerConnection = 60;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Condition _failing = new(log, "background-job", Condition.RemoveCause);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        for (var failures = 0; !cancellationToken.IsCancellationRequested; await PauseAsync())
        {
            try
            {
                await using var admin = await connect(cancellationToken);
                for (var i = 0; admin is not null && i < PollsPerConnection && !cancellationToken.IsCancellationRequested; i++)
                {
                    await sync(admin);
                    failures = 0;
                    _failing.Clear();
                    await PauseAsync();
                }
            }
            catch (Exception e)
            {
                _failing.Fail($"Writing the Redis users fails: {e.Message}");
                if (++failures % 30 == 3 && !cancellationToken.IsCancellationRequested)
                    Report(e);
            }
        }

        async Task PauseAsync() =>
            await Task.Delay(Interval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Report(Exception e)
    {
        if (e is RedisServerException)
        {
            log.LogError(
                "Redis refuses to create a user for each namespace, so sidecars cannot log in: {Reason}. Allow ACL USERS, SETUSER and "
                + "DELUSER, or set the chart value redis.sharedPassword=true to give every namespace access to all keys", e.Message);
        }
        else
        {
            log.LogWarning("Writing the Redis users failed, retrying: {Reason}", e.Message);
        }
    }
}
