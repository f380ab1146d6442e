namespace Konsul.Mesh.Contracts.History;

/// <summary>What a write does to a config entry.</summary>
public static class EntryAction
{
    /// <summary>The entry did not exist before.</summary>
    public const string Create = "create";

    /// <summary>The entry gets other content.</summary>
    public const string Update = "update";

    /// <summary>The entry no longer exists.</summary>
    public const string Delete = "delete";

    /// <summary>The entry was already as requested.</summary>
    public const string Unchanged = "unchanged";
}
