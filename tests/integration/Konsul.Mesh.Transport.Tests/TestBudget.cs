using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Transport.Tests;

/// <summary>Sets the gauge of a budget that has no monitor.</summary>
internal static class TestBudget
{
    public static BufferBudget Using(this BufferBudget budget, int usedMebibytes, int ofMebibytes = 64)
    {
        var limit = (long)ofMebibytes << 20;
        budget.Update(limit, new MemoryReading((long)usedMebibytes << 20, Room: limit));
        return budget;
    }
}
