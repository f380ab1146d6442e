using System.Globalization;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Api.Scheduling;
using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Api.Http.Blocking;

/// <summary>
/// Runs blocking queries. A query returns once its index exceeds the client's, the wait expires or the server drains. A client index beyond
/// the last applied one predates a data reset: the query returns immediately, and the client restarts when it sees the lower index. If the
/// caller's token changes, the query returns immediately with a refiltered result or a 403.
/// </summary>
public sealed class BlockingQueries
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
        if (context.Route.Peered != PeerScope.None && context.PeerName.Length > 0)
            (topics, read) = AtPeer(context, read);

        var options = context.Read;
        await FreshenAsync(context, options);

        var (minIndex, wasMissing) = (options.MinIndex, false);
        (ulong Index, bool Missing)? first = null;
        return Read(isFinal: false)
            ?? await HoldAsync(context, topics, options.Wait + (options.Wait / JitterFraction * _random.NextDouble()), Read);

        BlockingResult<T>? Read(bool isFinal)
        {
            var view = _state.View;
            var found = read(view);
            if (found.Missing && wasMissing)
                minIndex = Math.Max(minIndex, found.Index);

            wasMissing = found.Missing;
            first ??= (found.Index, found.Missing);

            // A restore can bring back an older record, with its index.
            var hasFallen = found.Index < first.Value.Index && !(found.Missing && first.Value.Missing);
            return isFinal || hasFallen || !Blocks(found.Index, minIndex, view) ? found : null;
        }
    }

    /// <summary>The state at the requested consistency, for non-blocking reads.</summary>
    public async Task<StateView> ViewAsync(ApiContext context)
    {
        await FreshenAsync(context, context.Read);
        return _state.View;
    }

    /// <summary>Runs the query, sets the read headers and hands back its value.</summary>
    public async Task<T> ReadAsync<T>(ApiContext context, IReadOnlyList<Topic> topics, Func<StateView, BlockingResult<T>> read)
    {
        var answer = await RunAsync(context, topics, read);
        context.SetReadHeaders(answer.Index);
        return answer.Value;
    }

    /// <summary>Blocks until the result satisfies the predicate or the wait expires, for responses without an index.</summary>
    /// <returns>The last result, even if it does not satisfy the predicate.</returns>
    public async Task<T> WaitForAsync<T>(ApiContext context, IReadOnlyList<Topic> topics, Func<T> read, Func<T, bool> satisfies)
    {
        return (await HoldAsync(context, topics, context.Read.Wait, Read)).Value;

        BlockingResult<T>? Read(bool isFinal) => read() is var found && (satisfies(found) || isFinal) ? new(0, found) : null;
    }

    /// <summary>
    /// The default is as strong as <c>consistent</c>: the leader confirms both with a quorum. Only a stale read skips that.
    /// </summary>
    private async Task FreshenAsync(ApiContext context, ReadOptions options)
    {
        if (options.Cached && context.Route.Cacheable && _state.HasLog)
        {
            await FromCacheAsync(context);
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

        await _state.BarrierAsync(context.Aborted);
    }

    /// <summary>Points a catalog query at a peer's imports.</summary>
    private static (Topic[], Func<StateView, BlockingResult<T>>) AtPeer<T>(ApiContext context, Func<StateView, BlockingResult<T>> read)
    {
        var service = context.Route.Peered == PeerScope.Service && !context.AllNamespaces ? context.Qualify(context.Parameter) : null;
        return ([PeerCatalog.TopicOf(context.PeerName, service)], Read);

        BlockingResult<T> Read(StateView view)
        {
            var imports = PeerCatalog.Of(view, context.PeerName, service);
            return read(imports) with { Index = imports.Index };
        }
    }

    private async Task FromCacheAsync(ApiContext context)
    {
        var status = _state.Log.Status;
        var (headers, age) = (context.Http.Response.Headers, status.Leader.Length > 0 ? status.SinceLeaderContact : null);
        if (!_cache.IsHit(context, age))
        {
            try
            {
                await _state.BarrierAsync(context.Aborted);
                headers["X-Cache"] = "MISS";
                return;
            }
            catch (ApiException) when (CacheDirectives.Parse(context.Http.Request.Headers.CacheControl.ToString()).StaleIfError >= (status.SinceLeaderContact ?? TimeSpan.MaxValue))
            {
                // stale-if-error allows serving the local state.
            }
        }

        context.LeaderAge = age;
        headers["X-Cache"] = "HIT";
        headers["Age"] = ((long)(status.SinceLeaderContact?.TotalSeconds ?? 0)).ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Reruns the read on each relevant change, until it has a new result or the wait ends.</summary>
    /// <param name="read">
    /// Gives null to go on waiting, unless it is told that the wait has ended. So a waiting query holds no result and no view, which
    /// would keep all that has since been deleted in memory.
    /// </param>
    private async Task<BlockingResult<T>> HoldAsync<T>(
        ApiContext context, IReadOnlyList<Topic> topics, TimeSpan wait, Func<bool, BlockingResult<T>?> read)
    {
        context.Blocked = true;
        _metrics.WaitStarted();
        using var over = _deadlines.After(wait);

        // Armed before the state is read, so that no change between the two is missed.
        var watch = (StateWatch?)_state.Watch(AclTopics.With(topics, context.Access));
        try
        {
            while (true)
            {
                var changed = context.Access.Renew();
                var isFinal = changed || over.Token.IsCancellationRequested || _closing.IsCancellationRequested;
                if (read(isFinal) is { } found)
                    return found;
                if (watch is null)
                {
                    watch = _state.Watch(AclTopics.With(topics, context.Access));
                    continue;
                }

                await FiredAsync(watch, over.Token, context.Aborted);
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

    /// <summary>Everything that ends a wait does so by firing the watch.</summary>
    private static async Task FiredAsync(StateWatch watch, CancellationToken over, CancellationToken aborted)
    {
        using var late = over.UnsafeRegister(static w => ((StateWatch)w!).Fire(), watch);
        using var gone = aborted.UnsafeRegister(static w => ((StateWatch)w!).Fire(), watch);
        await watch.Fired;
    }

    private static bool Blocks(ulong index, ulong minIndex, StateView view) => minIndex > 0 && index <= minIndex && minIndex <= Math.Max(view.Index, 1);
}
