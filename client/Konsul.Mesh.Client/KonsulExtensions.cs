using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ServiceDiscovery;

namespace Konsul.Mesh.Client;

/// <summary>Connects a <see cref="KonsulClient"/> to .NET's configuration and service discovery.</summary>
public static class KonsulExtensions
{
    /// <summary>
    /// Adds the keys below a prefix and reloads them when they change. With the prefix <c>shop</c>, the key <c>shop/Db/Host</c> is the
    /// setting <c>Db:Host</c>. The last known values stay while Konsul is unreachable.
    /// </summary>
    /// <param name="builder">The configuration to add to.</param>
    /// <param name="client">Must not be disposed before the configuration.</param>
    /// <param name="prefix">A folder of keys, which may be empty or absent.</param>
    /// <param name="optional">
    /// Start without the values if Konsul is unreachable, and load them later. Otherwise loading throws <see cref="KonsulException"/>,
    /// as it always does when the token is refused.
    /// </param>
    /// <returns><paramref name="builder"/>.</returns>
    public static IConfigurationBuilder AddKonsul(
        this IConfigurationBuilder builder, KonsulClient client, string prefix, bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(prefix?.Trim('/'), nameof(prefix));
        var folder = $"{prefix.Trim('/')}/";
        var request = ApiRequest.ForKey(folder).With("recurse");
        return builder.Add(new Source(() => new KvConfigurationProvider(client.Api, request, folder, optional)));
    }

    /// <summary>
    /// Adds the fields of a secret, and reloads them when it gets a new version. With the section <c>Db</c>, the field <c>password</c> is
    /// the setting <c>Db:Password</c>. The values are kept in memory only, and stay while Konsul is unreachable.
    /// </summary>
    /// <param name="builder">The configuration to add to.</param>
    /// <param name="client">Must not be disposed before the configuration.</param>
    /// <param name="path">The secret's path without the mount, such as <c>apps/billing/db</c>.</param>
    /// <param name="section">Where the fields appear. By default they are at the top.</param>
    /// <param name="optional">
    /// Start without the values if Konsul is unreachable or the secret is absent, and load them later. Otherwise loading throws
    /// <see cref="KonsulException"/>, as it always does when the token is refused.
    /// </param>
    /// <returns><paramref name="builder"/>.</returns>
    public static IConfigurationBuilder AddKonsulSecret(
        this IConfigurationBuilder builder, KonsulClient client, string path, string? section = null, bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(path?.Trim('/'), nameof(path));
        return builder.Add(new Source(() => new SecretConfigurationProvider(client.Api, path.Trim('/'), section, optional)));
    }

    /// <summary>
    /// Resolves URLs such as <c>http://shop</c> to the healthy instances of that service, for each <see cref="HttpClient"/> that has
    /// <c>AddServiceDiscovery()</c>. Konsul is asked before other providers, except for <c>localhost</c> and hosts with a dot or a port.
    /// The last known instances stay while Konsul is unreachable.
    /// </summary>
    /// <param name="services">The services to add to.</param>
    /// <param name="client">Must not be disposed before the service provider.</param>
    /// <param name="lookup">Given a service's name, says in which datacenters to look for it.</param>
    /// <returns><paramref name="services"/>.</returns>
    /// <exception cref="InvalidOperationException">It was already added.</exception>
    public static IServiceCollection AddKonsulServiceDiscovery(
        this IServiceCollection services, KonsulClient client, Func<string, LookupOptions?>? lookup = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(client);
        if (services.Any(service => service.ServiceType == typeof(EndpointProviderFactory)))
            throw new InvalidOperationException("Konsul service discovery has already been added.");
        services.AddSingleton(provider => new EndpointProviderFactory(
            client.Api, lookup, client.Api.Logger ?? provider.GetRequiredService<ILoggerFactory>().CreateLogger(HttpApi.LogCategory)));

        // Providers run in this order, and the framework's pass-through provider accepts every name.
        services.Insert(0, ServiceDescriptor.Singleton<IServiceEndpointProviderFactory>(
            provider => provider.GetRequiredService<EndpointProviderFactory>()));
        return services.AddServiceDiscoveryCore();
    }

    private sealed class Source(Func<IConfigurationProvider> create) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => create();
    }
}
