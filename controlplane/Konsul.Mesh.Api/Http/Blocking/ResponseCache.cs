using System.Collections.Concurrent;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Http.Blocking;

/// <summary>
/// Caches serialized responses by query and index, so that many watchers of one service share a single serialization per change.
/// </summary>
/// <param name="maxBytes">Exceeding it clears the cache, which costs one serialization per query.</param>
public sealed class ResponseCache(long maxBytes)
{
    private const int MaxEntries = 4096;

    private readonly ConcurrentDictionary<string, Slot> _slots = new(StringComparer.Ordinal);
    private long _bytes;

    /// <summary>Finds a request's cache entry. Call before blocking, because thousands of queries may wake at once.</summary>
    /// <param name="isOneNamespace">The response holds only services of the request's namespace.</param>
    /// <returns>Null for <c>?near</c> and <c>?pretty</c>, which are not cached.</returns>
    public Slot? SlotOf(ApiContext context, bool isOneNamespace = false)
    {
        if (context.Query.Has("near") || context.Query.Has("pretty"))
            return null;
        var question = $"{context.Route.Pattern}{context.Parameter}\0{context.Namespace}?{context.Query.CacheKey()}";
        if (_slots.TryGetValue(question, out var place))
            return place;
        if (_slots.Count >= MaxEntries || Interlocked.Add(ref _bytes, question.Length * sizeof(char)) > maxBytes)
            Forget();
        return _slots.GetOrAdd(question, static (_, one) => new Slot { IsOneNamespace = one }, isOneNamespace);
    }

    /// <param name="index">Must change whenever the response does.</param>
    /// <param name="write">Makes the response; may throw.</param>
    /// <param name="checks">The checks in it. Tokens share a response only if they see the same checks' credentials.</param>
    public SteppedBody Get(
        ApiContext context, Slot? place, ulong index, Func<SteppedBody> write, Func<IEnumerable<HealthCheck>>? checks = null)
    {
        // Only unfiltered responses are shared. A caller with restricted access neither reads nor fills the cache.
        if (place is null || !(place.IsOneNamespace ? context.Sees.WholeNamespace(context.Namespace) : context.Sees.WholeCatalog))
            return write();
        return Shared(context, place, index, write, checks) is { } response ? SteppedBody.Of(response) : write();
    }

    /// <returns>Null for a response that would take more than half of the cache.</returns>
    private byte[]? Shared(ApiContext context, Slot place, ulong index, Func<SteppedBody> write, Func<IEnumerable<HealthCheck>>? checks)
    {
        byte[]? answer;
        long grown;
        lock (place)
        {
            if (place.Index == index && Array.TrueForAll(place.Credentials, c => context.Sees.CredentialsOf(c.Check) == c.AreShown))
                return place.Response;

            answer = write().ToArray(maxBytes / 2);
            place.Credentials = [.. (checks?.Invoke() ?? []).Where(CheckCredentials.AreIn).Select(c => (c, context.Sees.CredentialsOf(c)))];
            grown = (answer?.Length ?? 0) - (place.Response?.Length ?? 0);
            (place.Index, place.Response) = (index, answer);
        }

        if (Interlocked.Add(ref _bytes, grown) > maxBytes)
            Forget();

        return answer;
    }

    /// <summary>Also empties the entries, because blocked queries may still reference them.</summary>
    private void Forget()
    {
        foreach (var place in _slots.Values)
        {
            lock (place)
            {
                (place.Index, place.Response) = (0, null);
            }
        }

        _slots.Clear();
        Interlocked.Exchange(ref _bytes, 0);
    }

    public sealed class Slot
    {
        public bool IsOneNamespace { get; init; }

        /// <summary>0 while empty; no response has that index.</summary>
        public ulong Index { get; set; }

        /// <summary>Null if it is too large to keep.</summary>
        public byte[]? Response { get; set; }

        public (HealthCheck Check, bool AreShown)[] Credentials { get; set; } = [];
    }
}
