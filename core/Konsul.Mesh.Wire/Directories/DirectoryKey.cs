using System.Net;

namespace Konsul.Mesh.Wire.Directories;

/// <summary>FNV-1a hashes that both ends compute. A collision only loads a service that is not needed.</summary>
public static class DirectoryKey
{
    private const uint Basis = 2166136261;
    private const uint Prime = 16777619;

    public static uint Of(string name)
    {
        var hash = Basis;
        foreach (var c in name)
            hash = unchecked((hash ^ c) * Prime);

        return hash;
    }

    public static uint Of(IPAddress address)
    {
        Span<byte> bytes = stackalloc byte[16];
        address.TryWriteBytes(bytes, out var length);
        var hash = Basis;
        foreach (var b in bytes[..length])
            hash = unchecked((hash ^ b) * Prime);

        return hash;
    }
}
