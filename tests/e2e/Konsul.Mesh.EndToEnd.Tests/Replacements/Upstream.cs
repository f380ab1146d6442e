namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>What a caller in dc1 calls, with the port of its sidecar for that.</summary>
internal enum Upstream
{
    Api = 9001,
    Database,
    RemoteApi,
    RemoteDatabase,

    /// <summary>Behind the terminating gateways.</summary>
    External,
}
