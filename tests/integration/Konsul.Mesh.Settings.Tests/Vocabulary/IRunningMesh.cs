namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>All that a row's steps know of the mesh that they run in. Each way to run the rows implements it.</summary>
internal interface IRunningMesh
{
    /// <summary>The instances that requests have reached, in order.</summary>
    IReadOnlyList<Instance> Visits { get; }

    /// <summary>The lines of the file <c>$logFile</c>.</summary>
    IReadOnlyList<string> AccessLog { get; }

    /// <summary>Makes the call once. A failure to connect or to get a response is a reply too.</summary>
    Task<Reply> CallAsync(Request call);

    /// <summary>The connection stays open until the row ends.</summary>
    Task ConnectToSidecarAsync(Instance instance);

    /// <summary>Deregisters the node, updates the other proxies and stops its own.</summary>
    Task RemoveNodeAsync(string node);
}
