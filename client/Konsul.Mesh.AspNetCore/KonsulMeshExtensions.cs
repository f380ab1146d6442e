using Konsul.Mesh.AspNetCore.Configuration;
using Konsul.Mesh.AspNetCore.Inbound;
using Konsul.Mesh.AspNetCore.Outbound;
using Konsul.Mesh.AspNetCore.Security;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Options;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Model;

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
            AddSecurity(services);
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
        services.AddSingleton(provider =>
            new MeshSwitch(provider.GetRequiredService<AppSettings>().ReadEnabled, services, builder.Environment));
        services.AddSingleton(new SharedMember());
        services.AddSingleton<AppSettings>();
        services.AddSingleton<KonsulMesh>();
        services.AddSingleton<IKonsulMesh>(provider => provider.GetRequiredService<KonsulMesh>());
        services.AddHostedService(provider => provider.GetRequiredService<KonsulMesh>());

        // The host reads its options in Build(), which has no other hook.
        services.AddOptions<HostOptions>().Configure<KonsulMesh>((_, mesh) => mesh.OnHostBuilt());
    }

    private static void AddInbound(IServiceCollection services)
    {
        services.AddSingleton<MemoryTransport>();
        services.AddSingleton<IConnectionListenerFactory>(provider => provider.GetRequiredService<MemoryTransport>());
        services.AddSingleton<IStartupFilter, MeshStartupFilter>();
        ConfigureFirst<KestrelServerOptions>(services, (kestrel, provider) =>
        {
            if (provider.GetRequiredService<MeshSwitch>().IsOn)
            {
                MemoryTransport.AddEndpoints(kestrel);
            }
        });
    }

    private static void AddSecurity(IServiceCollection services)
    {
        services.AddAuthenticationCore();
        services.AddTransient<CallerAuthentication>();
        services.PostConfigure<AuthenticationOptions>(CallerAuthentication.AddScheme);
        services.Decorate<IPolicyEvaluator>(all => all.AddAuthorizationPolicyEvaluator(), (inner, _) => new CallerPolicyEvaluator(inner));
        ConfigureFirst<OutputCacheOptions>(services, (cache, _) => cache.AddBasePolicy(CallerCachePolicies.First));
        services.PostConfigure<OutputCacheOptions>(cache => cache.AddBasePolicy(CallerCachePolicies.Last));
    }

    private static void AddOutbound(IServiceCollection services)
    {
        services.AddHttpClient();
        services.AddSingleton(provider => provider.GetRequiredService<KonsulMesh>().Handlers);

        // The first filter has the last word, and the first post-configuration precedes the creation of a scheme's client.
        services.Insert(0, ServiceDescriptor.Singleton<IHttpMessageHandlerBuilderFilter, MeshClientFilter>());
        services.Insert(0, ServiceDescriptor.Singleton(typeof(IPostConfigureOptions<>), typeof(BackchannelSetup<>)));

        services.AddSingleton<YarpClients>();
        services.AddSingleton<IClusterChangeListener>(provider => provider.GetRequiredService<YarpClients>());
        services.Decorate<IHttpForwarder>(
            all => all.AddHttpForwarder(), (inner, provider) => new MeshForwarder(inner, provider.GetRequiredService<YarpClients>()));
    }

    /// <summary>Runs before the app's own configuration of these options, even if the app has registered that already.</summary>
    private static void ConfigureFirst<TOptions>(IServiceCollection services, Action<TOptions, IServiceProvider> configure)
        where TOptions : class =>
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<TOptions>>(
            provider => new ConfigureOptions<TOptions>(options => configure(options, provider))));
}
