namespace Konsul.Mesh.Contracts.Routes;

/// <summary>How the response to a restore names the copy of the state that it replaced. Consul's has no body.</summary>
public static class SnapshotHeaders
{
    public const string CopyName = "X-Konsul-Copy-Name";

    public const string CopyServer = "X-Konsul-Copy-Server";
}
