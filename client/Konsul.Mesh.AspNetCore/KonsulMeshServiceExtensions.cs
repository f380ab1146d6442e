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
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Options;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Model;

namespace Konsul.Mesh.AspNetCore;

/// <summary>Adds the mesh to an app that has a <c>Startup</c> class or an <see cref="IHostBuilder"/>.</summary>
public static class KonsulMeshServiceExtensions
{
    /// <summary>Does the same as <see cref="KonsulMeshExtensions.AddKonsulMesh"/>.</summary>
    /// <param name="services">Those of a generic host, as <c>ConfigureServices</c> gets them.</param>
    /// <param name="configure">Runs after the configuration section <c>Konsul:Mesh</c> has been read.</param>
    public static IServiceCollection AddKonsulMesh(this IServiceCollection services, Action<KonsulMeshOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (!services.Any(service => service.ServiceType == typeof(IKonsulMesh)))
        {
            AddMembership(services);
            AddInbound(services);
            AddSecurity(services);
            AddOutbound(services);
        }

        return configure is null ? services : services.Configure(configure);
    }

    private static void AddMembership(IServiceCollection services)
    {
        static IConfigurationSection SectionOf(IServiceProvider provider) =>
            provider.GetRequiredService<IConfiguration>().GetSection(KonsulMeshOptions.SectionName);

        services.AddOptions<KonsulMeshOptions>()
            .Configure<IServiceProvider>((options, provider) => SectionReader.CopyTo(SectionOf(provider), options.Settings));
        services.AddSingleton<IOptionsChangeTokenSource<KonsulMeshOptions>>(
            provider => new ConfigurationChangeTokenSource<KonsulMeshOptions>(SectionOf(provider)));
        services.AddMetrics();
        services.AddSingleton(provider => new MeshSwitch(
            provider.GetRequiredService<AppSettings>().ReadEnabled, services, provider.GetRequiredService<IHostEnvironment>()));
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
        services.Decorate<IAuthenticationSchemeProvider>(
            all => all.AddAuthenticationCore(),
            (inner, provider) => new CallerSchemeProvider(inner, provider.GetRequiredService<IOptions<AuthenticationOptions>>().Value));
        services.Decorate<IAuthenticationService>(all => all.AddAuthenticationCore(), (inner, _) => new CallerRefusal(inner));
        services.Decorate<IPolicyEvaluator>(all => all.AddAuthorizationPolicyEvaluator(), (inner, _) => new CallerPolicyEvaluator(inner));
        ConfigureFirst<OutputCacheOptions>(services, (cache, _) => cache.AddBasePolicy(CallerCachePolicies.First));
        services.PostConfigure<OutputCacheOptions>(cache => cache.AddBasePolicy(CallerCachePolicies.Last));
    }

    private static void AddOutbound(IServiceCollection services)
    {
        services.AddHttpClient();
        services.AddSingleton(provider => provider.GetRequiredService<KonsulMesh>().Handlers);
        services.AddSingleton<FactoryClients>();
        services.Decorate<HttpMessageHandlerBuilder>(
            all => all.AddHttpClient(), (inner, provider) => provider.GetRequiredService<FactoryClients>().Decorate(inner));

        // The first filter has the last word, and the first post-configuration precedes the creation of a scheme's client.
        services.Insert(0, ServiceDescriptor.Singleton<IHttpMessageHandlerBuilderFilter, FactoryClients>());
        services.Insert(0, ServiceDescriptor.Singleton(typeof(IPostConfigureOptions<>), typeof(BackchannelSetup<>)));

        services.AddSingleton<GrpcClients>();
        services.AddSingleton(typeof(IPostConfigureOptions<>), typeof(GrpcClientSetup<>));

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
