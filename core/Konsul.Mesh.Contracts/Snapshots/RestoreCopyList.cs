namespace Konsul.Mesh.Contracts.Snapshots;

/// <summary>The copies that the servers of a datacenter saved before restores.</summary>
public sealed record RestoreCopyList
{
    /// <summary>The copies, oldest first.</summary>
    public IReadOnlyList<RestoreCopy> Copies { get; set; } = [];

    /// <summary>The servers that did not respond, whose copies are missing from the list.</summary>
    public IReadOnlyList<string> SilentServers { get; set; } = [];
}
