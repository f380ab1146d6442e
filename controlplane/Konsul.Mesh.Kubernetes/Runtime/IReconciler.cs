namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Work that only the leader does.</summary>
internal interface IReconciler
{
    /// <summary>
    /// Runs until leadership ends. The caches have synced by then. It is called again for each new term and after a failure,
    /// so it must start from a full comparison and remove its event handlers when it ends.
    /// </summary>
    Task RunAsync(CancellationToken cancellationToken);
}
