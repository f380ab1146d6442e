namespace Konsul.Mesh.State.Usage;

/// <summary>The groups in which the state's size is counted.</summary>
public enum RecordKind
{
    /// <summary>What the servers keep for themselves.</summary>
    System,
    Keys,
    Secrets,
    Services,
    Nodes,
    Intentions,
    Config,
    Acl,
    Sessions,
    Queries,
    Events,
    Peerings,

    /// <summary>Records of the past, which can be dropped to make room.</summary>
    History,
}
