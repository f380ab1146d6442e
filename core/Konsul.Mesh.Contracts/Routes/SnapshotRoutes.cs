namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The routes for undoing a restore. Any server serves the copies of all.</summary>
public static class SnapshotRoutes
{
    private const string Permission = "The token needs `acl:write`.";

    private static readonly RouteParameter Name = new("name", "The name of the copy.") { IsRequired = true };

    public static readonly MeshRoute List = new("GET", "/v1/mesh/restore-copies", "listRestoreCopies")
    {
        Summary = "Lists the snapshots that the servers saved of the states that restores replaced.",
        Permission = Permission,
        TakesNamespace = false,
        Response = MeshJson.Default.RestoreCopyList,
    };

    public static readonly MeshRoute Download = new("GET", "/v1/mesh/restore-copy/{name}", "downloadRestoreCopy")
    {
        Summary = "Gives a copy as an archive like that of `GET /v1/snapshot`.",
        Permission = Permission,
        TakesNamespace = false,
        Parameters = [Name],
        Response = MeshJson.Default.ByteArray,
    };

    public static readonly MeshRoute Restore = new("POST", "/v1/mesh/restore-copy/{name}", "restoreCopy")
    {
        Summary = "Restores a copy. The response is the new copy of the state that this replaced.",
        Permission = Permission,
        TakesNamespace = false,
        Parameters = [Name],
        Response = MeshJson.Default.RestoreCopy,
    };
}
