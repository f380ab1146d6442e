using Grpc.Net.Client;
using Konsul.Mesh.AspNetCore.Outbound;

namespace Konsul.Mesh.AspNetCore;

/// <summary>Connects a gRPC channel that does not come from <c>AddGrpcClient</c> to the mesh.</summary>
public static class KonsulGrpcExtensions
{
    /// <summary>
    /// Leads the channel's calls through the mesh, and lets it have a balancing policy and a connectivity state, which a handler from
    /// <see cref="IKonsulMesh.CreateHandler"/> alone does not. Call it after your own settings.
    /// </summary>
    /// <param name="options">Their <c>HttpHandler</c> must be null or a <see cref="SocketsHttpHandler"/>.</param>
    /// <param name="mesh">From dependency injection.</param>
    public static GrpcChannelOptions UseKonsulMeshForGrpc(this GrpcChannelOptions options, IKonsulMesh mesh)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(mesh);
        if (options.HttpClient is not null || options.HttpHandler is not (null or SocketsHttpHandler))
        {
            throw new ArgumentException("To reach the mesh, the channel's handler must be a SocketsHttpHandler.", nameof(options));
        }

        options.DisposeHttpClient |= options.HttpHandler is null;
        options.HttpHandler = mesh.CreateHandler((SocketsHttpHandler?)options.HttpHandler);
        if (mesh is KonsulMesh real)
        {
            GrpcChannelServices.AddTo(options, new GrpcClients(real.Handlers));
        }

        return options;
    }
}
