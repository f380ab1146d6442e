using System.Globalization;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Api.Http.Blocking;

/// <summary>
/// Reads that may wait: the answer comes at once when its index exceeds the client's, else when a change touches one of its topics and moves
/// the index, when the wait is over, or when clients are to go. A client whose index lies beyond all that was ever applied holds one of
/// another life of the data; it is answered at once, sees the index go down and starts over. When the token that asks changes meanwhile, the answer comes
/// at once, filtered anew, or a 403.
/// </summary>
internal sealed class BlockingQueries
{
    /// <summary>Waits end up to this fraction later than asked, so that clients that started together do not return together.</summary>
    private const int JitterFraction = 16;

    private readonly ReplicatedState _state;
    private readonly HttpApiMetrics _metrics;
    private readonly SharedDeadlines _deadlines;
    private readonly IRandom _random;
    private readonly CancellationToken _closing;
    private readonly AgentCache _cache = new();

    public BlockingQueries(ReplicatedState state, HttpApiMetrics metrics, SharedDeadlines deadlines, IRandom random, CancellationToken closing)
    {
        (_state, _metrics, _deadlines, _random, _closing) = (state, metrics, deadlines, random, closing);
        closing.UnsafeRegister(static s => ((ReplicatedState)s!).Store.WakeAll(), state);
    }

    public async Task<BlockingResult<T>> RunAsync<T>(ApiContext context, IReadOnlyList<Topic> topics, Func<StateView, BlockingResult<T>> read)
    {
        var options = context.Read;
        await FreshenAsync(context, options).ConfigureAwait(false);

        var view = _state.View;
        var answer = read(view);
        if (!Blocks(answer.Index, options.MinIndex, view))
            return answer;

        var (minIndex, missing) = (options.MinIndex, answer.Missing);
        return await HoldAsync(context, topics, options.Wait + (options.Wait / JitterFraction * _random.NextDouble()), () =>
        {
            var now = _state.View;
            var found = read(now);
            if (found.Missing && missing)
                minIndex = Math.Max(minIndex, found.Index);
            missing = found.Missing;
            return (found, !Blocks(found.Index, minIndex, now));
        }).ConfigureAwait(false);
    }

    /// <summary>The state, as fresh as the request asks; for what never waits.</summary>
    public async Task<StateView> ViewAsync(ApiContext context)
    {
        await FreshenAsync(context, context.Read).ConfigureAwait(false);
        return _state.View;
    }

    /// <summary>Runs the query, sets the read headers and hands back its value.</summary>
    public async Task<T> ReadAsync<T>(ApiContext context, IReadOnlyList<Topic> topics, Func<StateView, BlockingResult<T>> read)
    {
        var answer = await RunAsync(context, topics, read).ConfigureAwait(false);
        context.SetReadHeaders(answer.Index);
        return answer.Value;
    }

    /// <summary>Waits, as long as the query allows, until what is read satisfies the client; for answers that have no index.</summary>
    /// <returns>What was read last, satisfying or not.</returns>
    public Task<T> WaitForAsync<T>(ApiContext context, IReadOnlyList<Topic> topics, Func<T> read, Func<T, bool> satisfies) =>
        HoldAsync(context, topics, context.Read.Wait, () => read() is var found && satisfies(found) ? (found, true) : (found, false));

    /// <summary>The default is as strong as <c>consistent</c>: both ask the leader, who asks the majority. Only a stale read takes what is here.</summary>
    private async Task FreshenAsync(ApiContext context, ReadOptions options)
    {
        if (options.Cached && context.Route.Cacheable && _state.HasLog)
        {
            await FromCacheAsync(context).ConfigureAwait(false);
            return;
        }

        if (options.Consistency == "stale" && _state.HasLog)
        {
            var status = _state.Log.Status;
            context.LeaderAge = status.Leader.Length > 0 ? status.SinceLeaderContact : null;
            if (options.MaxStale is not { } allowed || context.LeaderAge <= allowed)
                return;
            context.LeaderAge = TimeSpan.Zero;
        }

        await _state.BarrierAsync(context.Aborted).ConfigureAwait(false);
    }

    private async Task FromCacheAsync(ApiContext context)
    {
        var status = _state.Log.Status;
        var (headers, age) = (context.Http.Response.Headers, status.Leader.Length > 0 ? status.SinceLeaderContact : null);
        if (!_cache.IsHit(context, age))
        {
            try
            {
                await _state.BarrierAsync(context.Aborted).ConfigureAwait(false);
                headers["X-Cache"] = "MISS";
                return;
            }
            catch (ApiException) when (CacheDirectives.Parse(context.Http.Request.Headers.CacheControl.ToString()).StaleIfError >= (status.SinceLeaderContact ?? TimeSpan.MaxValue))
            {
                // The client prefers what is here to nothing.
            }
        }

        context.LeaderAge = age;
        headers["X-Cache"] = "HIT";
        headers["Age"] = ((long)(status.SinceLeaderContact?.TotalSeconds ?? 0)).ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Looks, and looks again whenever there may be news, until there are some or the request is not to wait any longer.</summary>
    private async Task<T> HoldAsync<T>(ApiContext context, IReadOnlyList<Topic> topics, TimeSpan wait, Func<(T Found, bool IsNews)> look)
    {
        context.Blocked = true;
        _metrics.WaitStarted();
        using var over = _deadlines.After(wait);

        // Armed before the state is looked at, so that no change between the two is missed.
        var watch = (StateWatch?)_state.Watch(AclTopics.With(topics, context.Access));
        try
        {
            while (true)
            {
                var changed = context.Access.Renew();
                var (found, isNews) = look();
                if (isNews || changed || over.Token.IsCancellationRequested || _closing.IsCancellationRequested)
                    return found;
                if (watch is null)
                {
                    watch = _state.Watch(AclTopics.With(topics, context.Access));
                    continue;
                }

                await FiredAsync(watch, over.Token, context.Aborted).ConfigureAwait(false);
                watch.Dispose();
                watch = null;
                context.Aborted.ThrowIfCancellationRequested();
            }
        }
        finally
        {
            watch?.Dispose();
            _metrics.WaitEnded();
        }
    }

    /// <summary>Whatever ends a wait does it by firing its watch.</summary>
    private static async Task FiredAsync(StateWatch watch, CancellationToken over, CancellationToken aborted)
    {
        using var late = over.UnsafeRegister(static w => ((StateWatch)w!).Fire(), watch);
        using var gone = aborted.UnsafeRegister(static w => ((StateWatch)w!).Fire(), watch);
        await watch.Fired.ConfigureAwait(false);
    }

    private static bool Blocks(ulong index, ulong minIndex, StateView view) => minIndex > 0 && index <= minIndex && minIndex <= Math.Max(view.Index, 1);
}
