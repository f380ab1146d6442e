using Konsul.Mesh.AspNetCore.Outbound;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Konsul.Mesh.AspNetCore;

/// <summary>Adds the mesh to an app.</summary>
public static class KonsulMeshExtensions
{
    /// <summary>
    /// Joins the mesh when the host starts, and leaves it when the host stops. The clients of <c>IHttpClientFactory</c> then reach services
    /// as <c>http://NAME</c>. Kestrel serves the calls that the mesh allows, and listens on no port unless one is configured explicitly.
    /// </summary>
    /// <param name="builder">The builder of a web application or a worker.</param>
    /// <param name="configure">Runs after the configuration section <c>Konsul:Mesh</c> has been read.</param>
    public static TBuilder AddKonsulMesh<TBuilder>(this TBuilder builder, Action<KonsulMeshOptions>? configure = null)
        where TBuilder : IHostApplicationBuilder
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddKonsulMesh(configure);
        return builder;
    }

    /// <summary>
    /// Lets a handler with a <see cref="SocketsHttpHandler.ConnectCallback"/> call services. Those calls do not run the callback, so do not
    /// use this for one that keeps the client away from internal hosts. Call it after you have set the callback.
    /// </summary>
    /// <param name="handler">The primary handler of a client of <c>IHttpClientFactory</c>, YARP or an authentication scheme.</param>
    public static SocketsHttpHandler WithKonsulMesh(this SocketsHttpHandler handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        ConnectCallbacks.AllowSkipping(handler);
        return handler;
    }

    /// <summary>Leaves one client as it is, so that it never uses the mesh.</summary>
    /// <param name="builder">The builder of a named, typed or gRPC client.</param>
    public static IHttpClientBuilder WithoutKonsulMesh(this IHttpClientBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var name = builder.Name ?? throw new InvalidOperationException("WithoutKonsulMesh applies to one client, not to the defaults.");
        builder.Services.AddSingleton(new UnmeshedClient(name));
        return builder;
    }
}
