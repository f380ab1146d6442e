using System.Runtime.CompilerServices;
using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.AspNetCore.Runtime;
using Yarp.ReverseProxy.Model;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Attaches the clients of the app's YARP to the mesh before their first request. Those of clusters are attached when they are created,
/// because active health checks use them too.
/// </summary>
/// <remarks>
/// YARP's own hook is a factory, of which only the last registration counts. Service discovery and <c>ConfigureHttpClient</c> each replace
/// it after <c>AddKonsulMesh</c> has run. So this class edits the finished client, which keeps whatever that factory configured.
/// </remarks>
internal sealed class YarpClients(MeshSwitch mesh, MeshHandlers handlers) : IClusterChangeListener
{
    private const string Client = "A client of YARP";

    private readonly ConditionalWeakTable<HttpMessageInvoker, object?> _seen = [];
    private readonly Lock _lock = new();

    /// <exception cref="NotSupportedException">The runtime hides the client's handler.</exception>
    public void Attach(HttpMessageInvoker client)
    {
        if (!mesh.IsOn || _seen.TryGetValue(client, out _))
        {
            return;
        }

        lock (_lock)
        {
            try
            {
                ref var handler = ref HiddenMembers.HandlerOf(client);
                handler = handlers.Attach(handler, Client);
            }
            catch (MissingFieldException e)
            {
                throw new NotSupportedException(
                    $"YARP's calls would leave the mesh on .NET {Environment.Version}. Upgrade Konsul.Mesh.AspNetCore.", e);
            }

            _seen.AddOrUpdate(client, null);
        }
    }

    public void OnClusterAdded(ClusterState cluster) => Attach(cluster.Model.HttpClient);

    public void OnClusterChanged(ClusterState cluster) => Attach(cluster.Model.HttpClient);

    public void OnClusterRemoved(ClusterState cluster)
    {
        // The table forgets a client when it is collected.
    }
}
