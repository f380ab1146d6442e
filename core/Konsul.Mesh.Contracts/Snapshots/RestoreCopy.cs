namespace Konsul.Mesh.Contracts.Snapshots;

/// <summary>A snapshot that a server saved of the state that a restore was about to replace.</summary>
public sealed record RestoreCopy
{
    /// <summary>The name of its file, which identifies it in the datacenter.</summary>
    public string Name { get; set; } = "";

    /// <summary>The server that took the restore and has the file.</summary>
    public string Server { get; set; } = "";

    /// <summary>The path of the file on that server.</summary>
    public string Path { get; set; } = "";

    /// <summary>When the server saved it.</summary>
    public DateTimeOffset SavedAt { get; set; }

    /// <summary>The index of the state in it.</summary>
    public ulong Index { get; set; }

    /// <summary>The size of the file in bytes.</summary>
    public long Size { get; set; }

    /// <summary>Whether the server had saved no copy in the 24 hours before. Further tries do not push such a copy out.</summary>
    public bool FirstTry { get; set; }
}
