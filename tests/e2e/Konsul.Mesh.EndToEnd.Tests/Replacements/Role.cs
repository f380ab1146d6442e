namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>What a <see cref="Machine"/> runs.</summary>
internal enum Role
{
    Server,

    /// <summary>An app, a node agent, and the sidecars of the HTTP service api and of the TCP service db.</summary>
    Instance,
    MeshGateway,
    IngressGateway,
    TerminatingGateway,

    /// <summary>An app and its sidecar. The machine's name is its gateway mode, and the name of its service.</summary>
    Caller,
}
