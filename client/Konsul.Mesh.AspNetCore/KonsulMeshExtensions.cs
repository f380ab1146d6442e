using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.AspNetCore.Inbound;
using Konsul.Mesh.AspNetCore.Membership;
using Konsul.Mesh.AspNetCore.Outbound;
using Konsul.Mesh.AspNetCore.Security;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Options;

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
        var services = builder.Services;
        if (!services.Any(service => service.ServiceType == typeof(IKonsulMesh)))
        {
            AddMembership(builder);
            AddInbound(services);
            AddOutbound(services);
        }

        if (configure is not null)
        {
            services.Configure(configure);
        }

        return builder;
    }

    /// <summary>
    /// Leaves one client as it is, so that it never uses the mesh. A gRPC client needs this to balance over a <c>dns:///</c> address.
    /// </summary>
    /// <param name="builder">The builder of a named, typed or gRPC client.</param>
    public static IHttpClientBuilder WithoutKonsulMesh(this IHttpClientBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var name = builder.Name ?? throw new InvalidOperationException("WithoutKonsulMesh applies to one client, not to the defaults.");
        builder.Services.AddSingleton(new UnmeshedClient(name));
        return builder;
    }

    private static void AddMembership(IHostApplicationBuilder builder)
    {
        var services = builder.Services;
        var section = builder.Configuration.GetSection(KonsulMeshOptions.SectionName);
        services.Configure<KonsulMeshOptions>(options => SectionReader.CopyTo(section, options.Settings));
        services.AddSingleton<IOptionsChangeTokenSource<KonsulMeshOptions>>(new ConfigurationChangeTokenSource<KonsulMeshOptions>(section));
        services.AddMetrics();
        services.AddSingleton<KonsulMesh>();
        services.AddSingleton<IKonsulMesh>(provider => provider.GetRequiredService<KonsulMesh>());
        services.AddHostedService(provider => provider.GetRequiredService<KonsulMesh>());
    }

    private static void AddInbound(IServiceCollection services)
    {
        services.AddSingleton<MemoryTransport>();
        services.AddSingleton<IConnectionListenerFactory>(provider => provider.GetRequiredService<MemoryTransport>());
        services.Configure<KestrelServerOptions>(MemoryTransport.AddEndpoints);
        services.AddSingleton<IStartupFilter, MeshStartupFilter>();
        services.AddAuthenticationCore();
        services.AddTransient<CallerAuthentication>();
        services.PostConfigure<AuthenticationOptions>(CallerAuthentication.AddScheme);
    }

    private static void AddOutbound(IServiceCollection services)
    {
        services.AddHttpClient();
        services.AddSingleton(provider => provider.GetRequiredService<KonsulMesh>().Connector);
        services.AddSingleton<IHttpMessageHandlerBuilderFilter, MeshClientFilter>();
    }
}
