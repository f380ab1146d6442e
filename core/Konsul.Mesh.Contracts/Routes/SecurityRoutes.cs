namespace Konsul.Mesh.Contracts.Routes;

/// <summary>The routes for the settings that protect a whole datacenter.</summary>
public static class SecurityRoutes
{
    public static readonly MeshRoute Read = new("GET", "/v1/mesh/security", "readSecurity")
    {
        Summary = "Gives the security settings in force.",
        Permission = "The token needs `operator:read`.",
        TakesNamespace = false,
        Response = MeshJson.Default.SecurityReport,
    };

    public static readonly MeshRoute Change = new("PUT", "/v1/mesh/security", "changeSecurity")
    {
        Summary = "Changes the named settings on all servers at once. It returns 409 for a value that is weaker than a server's options.",
        Permission = "The token needs `acl:write`.",
        TakesNamespace = false,
        Parameters =
        [
            new("acl", "This is `off`, or the default policy `allow` or `deny`."),
            new("key-list-policy", "This is `true` or `false`."),
            new("default-intention-policy", "This is `allow` or `deny`."),
        ],
        Response = MeshJson.Default.SecurityReport,
    };
}
