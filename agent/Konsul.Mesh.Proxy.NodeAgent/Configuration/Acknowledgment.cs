namespace Konsul.Mesh.Proxy.NodeAgent.Configuration;

/// <summary>What a write to the node's services and checks waits for. Each level includes the ones before it.</summary>
internal enum Acknowledgment
{
    /// <summary>The agent has the write, which survives a crash of its process.</summary>
    Agent,

    /// <summary>The write survives a power failure.</summary>
    Disk,

    /// <summary>The servers have the write, if they are reachable.</summary>
    Catalog,
}
