namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>Converts the buckets of a limit for its edited version, so that an edit grants no fresh quota.</summary>
/// <remarks>
/// The units that a key has used count against the new limit, up to its burst. A bucket that stays under the same key in the store is
/// converted there. One that moves, because the mode has changed, travels in the proxy's own bucket: it is filled from what the store last
/// said, and seeds the new key in the store if there is one.
/// </remarks>
internal sealed class BucketHandover(LimitModel before, LimitModel after, bool hasStore, double now)
{
    private enum Place
    {
        Proxy,
        StoredTime,
        StoredLog,
    }

    public bool MovesIntoStore => Moves && PlaceOf(after) != Place.Proxy;

    private bool Moves => PlaceOf(before) != PlaceOf(after);

    public RestingBucket Convert(RestingBucket bucket)
    {
        var used = bucket.Own.Used(OwnBudgetOf(before), now);
        if (!Moves)
        {
            return bucket with { Own = Gcra.With(used, OwnBudgetOf(after), now) };
        }

        var notYetRefilled = (bucket.KeptUntil - now) * before.Budget.PerSecond;
        var usedInStore = PlaceOf(before) == Place.StoredLog && notYetRefilled > 0 ? bucket.UsedInStore : notYetRefilled;
        return new RestingBucket(Gcra.With(Math.Max(used, usedInStore), after.Budget, now), KeptUntil: 0, UsedInStore: 0, bucket.Refused);
    }

    private static Budget OwnBudgetOf(LimitModel model) => model.Mode == LimitMode.Local ? model.Budget : model.Share;

    private Place PlaceOf(LimitModel model) => model.Mode switch
    {
        _ when !hasStore => Place.Proxy,
        LimitMode.Local => Place.Proxy,
        LimitMode.SlidingLog => Place.StoredLog,
        _ => Place.StoredTime,
    };
}
