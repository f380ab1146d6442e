namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Through which gateway traffic leaves the datacenter.</summary>
public sealed record MeshGatewayConfig
{
    /// <summary>
    /// Chooses the path to another datacenter. <c>none</c> dials its sidecars directly, <c>remote</c> goes through its mesh gateway, and
    /// <c>local</c> goes through a gateway in both datacenters.
    /// </summary>
    /// <field default="inherited, else `none`" values="none local remote"/>
    public string Mode { get; init => field = value ?? ""; } = "";
}
