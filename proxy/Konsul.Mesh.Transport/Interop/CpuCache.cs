using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Konsul.Mesh.Transport.Interop;

/// <summary>Pooled objects have usually left the CPU cache by their next use, and waiting for them is much of a request's cost.</summary>
internal static class CpuCache
{
    private const int LineSize = 64;

    /// <summary>Starts loading an object. This cannot fault, even if it is null or the GC moves it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static unsafe void Prefetch(object? target, int size)
    {
        var address = (byte*)Unsafe.As<object?, nint>(ref target);
        for (var offset = 0; Sse.IsSupported && address is not null && offset < size + LineSize; offset += LineSize)
        {
            Sse.Prefetch0(address + offset);
        }
    }
}
