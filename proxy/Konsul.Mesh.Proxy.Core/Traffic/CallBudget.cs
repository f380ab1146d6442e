namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>Limits the entries of all call tables of a proxy together.</summary>
internal sealed class CallBudget
{
    public const int MaxEntries = 1000;

    /// <summary>The last entries go only to small tables, so that busy callers do not hide the paths of quiet ones.</summary>
    private const int Reserve = 250;
    private const int SmallTable = 4;

    private int _used;

    public bool TryTake(int tableSize)
    {
        if (Interlocked.Increment(ref _used) <= (tableSize < SmallTable ? MaxEntries : MaxEntries - Reserve))
        {
            return true;
        }

        Release(1);
        return false;
    }

    public void Release(int entries) => Interlocked.Add(ref _used, -entries);
}
