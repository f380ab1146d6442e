namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>What a node of the service map stands for.</summary>
public static class MapNodeKind
{
    /// <summary>The node is one service.</summary>
    public const string Service = "service";

    /// <summary>The node is a gateway of any kind.</summary>
    public const string Gateway = "gateway";

    /// <summary>The node is a namespace or a range of service names.</summary>
    public const string Group = "group";

    /// <summary>The node is outside this mesh: its clients, a host or a peer's service.</summary>
    public const string External = "external";
}
