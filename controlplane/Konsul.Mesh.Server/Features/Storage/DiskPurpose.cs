namespace Konsul.Mesh.Server.Features.Storage;

/// <summary>What a server keeps on a disk. The values are metric labels, and pass between servers.</summary>
internal static class DiskPurpose
{
    public const string Data = "data";
    public const string Audit = "audit";
    public const string Backup = "backup";
}
