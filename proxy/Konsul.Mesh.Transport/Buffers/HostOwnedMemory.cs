namespace Konsul.Mesh.Transport.Buffers;

/// <summary>The memory of an app that hosts the engine. It is not measured, and no collection is ever forced.</summary>
public sealed class HostOwnedMemory : IProcessMemory
{
    public long PrivateBytes() => 0;

    public void ReleaseUnused()
    {
        // The host's collector takes the trimmed blocks in its own time.
    }
}
