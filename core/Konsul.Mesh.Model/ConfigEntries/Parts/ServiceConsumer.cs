namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A peer cluster that may use the service.</summary>
public sealed record ServiceConsumer
{
    /// <summary>Names a peering.</summary>
    /// <field default="required"/>
    public string Peer { get; init => field = value ?? ""; } = "";
}
