namespace Konsul.Mesh.Model.Catalog;

/// <summary>The best state among the instances that would serve instead of a guarded version. Ordered from worst to best.</summary>
public enum OtherInstances
{
    None,

    /// <summary>They are failing, starting or being replaced, and may return.</summary>
    Away,

    /// <summary>The servers have lost contact with them. They may well be serving.</summary>
    Silent,

    Serving,
}
