namespace Konsul.Mesh.Model.Catalog;

/// <summary>What the servers have decided about a guarded version.</summary>
public enum VersionVerdict
{
    None,
    Released,
    Rejected,
}
