using Konsul.Mesh.AspNetCore.Configuration;
using Microsoft.Extensions.Http;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Attaches every client of <c>IHttpClientFactory</c> to the mesh, after the app has configured it.</summary>
internal sealed class MeshClientFilter(MeshSwitch mesh, MeshHandlers handlers, GrpcClients grpc, IEnumerable<UnmeshedClient> unmeshed)
    : IHttpMessageHandlerBuilderFilter
{
    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        if (unmeshed.Any(client => client.Name == builder.Name) || !mesh.IsOn)
        {
            return;
        }

        builder.AdditionalHandlers.Insert(0, new AttemptCounter());
        var primary = builder.PrimaryHandler;
        if (!grpc.CallsOutside(builder.Name ?? ""))
        {
            GrpcClients.DisableOwnConnections(primary);
        }

        if (HandlerCopy.IsPossible(primary))
        {
            // Other filters expect to find it as the primary handler.
            builder.AdditionalHandlers.Add(handlers.CreateAbove(primary));
        }
        else
        {
            const string Remedy = "Use a SocketsHttpHandler, or call WithoutKonsulMesh";
            builder.PrimaryHandler = handlers.Attach(primary, $"The HTTP client \"{builder.Name}\"", Remedy);
        }
    };
}
