namespace Konsul.Mesh.TestKit;

/// <summary>What work allocates. The runtime now and then allocates for itself on the same thread, so it is done several times and the least counts.</summary>
public static class Allocated
{
    public const int Runs = 10;

    /// <param name="work">Must allocate the same each time.</param>
    /// <param name="enough">Bytes at which the first run that needs no more is the last.</param>
    /// <returns>Bytes.</returns>
    public static long By(Action work, long enough = -1)
    {
        var least = long.MaxValue;
        for (var i = 0; i < Runs && least > enough; i++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            work();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return least;
    }
}
