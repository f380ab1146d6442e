using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Tests.Usage;

/// <summary>Pages out every value that is at least as long as the threshold, to an array or to nowhere.</summary>
internal sealed class CopyingMemory(int threshold = 0, long limit = long.MaxValue, bool keepsBytes = true) : StateMemory
{
    public override bool Fits(long stateSize) => stateSize <= limit;

    public override PagedValue? PageOut(ReadOnlySpan<byte> value, long stateSize) =>
        value.Length >= threshold ? new Copy(keepsBytes ? value.ToArray() : [], value.Length) : null;

    private sealed class Copy(byte[] bytes, int length) : PagedValue(length)
    {
        public override void CopyTo(Span<byte> destination) => bytes.CopyTo(destination);
    }
}
