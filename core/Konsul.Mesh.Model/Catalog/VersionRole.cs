namespace Konsul.Mesh.Model.Catalog;

/// <summary>Which calls a guarded version is there for.</summary>
public enum VersionRole
{
    /// <summary>It has no hold.</summary>
    Serving,

    /// <summary>It is held, and other instances take the calls.</summary>
    Held,

    /// <summary>It is held, but takes the calls until the other instances return.</summary>
    StandIn,

    /// <summary>It is held, but takes the calls because no other instance is left.</summary>
    LastLeft,
}
