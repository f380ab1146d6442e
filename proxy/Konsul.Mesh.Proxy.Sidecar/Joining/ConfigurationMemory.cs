using System.Runtime.CompilerServices;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Wire.Footprints;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>Gives the configuration its part of the memory limit that the buffers know.</summary>
internal static class ConfigurationMemory
{
    /// <summary>Constants and not measurements, so that all instances of a service accept the same configurations.</summary>
    private const long NativeBaseBytes = 26 << 20;
    private const long JitBaseBytes = 62 << 20;

    public static ConfigurationBudget BudgetOf(BufferBudget buffers)
    {
        var baseBytes = RuntimeFeature.IsDynamicCodeCompiled ? JitBaseBytes : NativeBaseBytes;
        return new ConfigurationBudget(buffers.MemoryLimit, baseBytes) { MakeRoom = buffers.MakeRoom };
    }
}
