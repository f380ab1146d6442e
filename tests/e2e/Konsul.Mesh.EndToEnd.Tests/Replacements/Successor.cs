namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>What takes the place of a part.</summary>
internal enum Successor
{
    /// <summary>The same name, address and disk.</summary>
    InPlace,

    /// <summary>A new name and address, ready before the old part stops.</summary>
    StartedBefore,

    /// <summary>A new name and address, started when the old part has stopped.</summary>
    StartedAfter,

    /// <summary>A server with the same name and address.</summary>
    EmptyDisk,

    /// <summary>A server with the same name and address, and a copy of its disk from a second earlier.</summary>
    EarlierDisk,
}
