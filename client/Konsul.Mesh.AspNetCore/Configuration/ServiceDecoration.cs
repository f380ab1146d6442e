using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.AspNetCore.Configuration;

/// <summary>Wraps a service of the framework, whether the app adds that before or after the mesh.</summary>
internal static class ServiceDecoration
{
    /// <summary>The framework skips a service that is registered already, so its own registration serves as the default here.</summary>
    /// <param name="addDefault">Adds the framework's services to a scratch collection.</param>
    public static void Decorate<T>(
        this IServiceCollection services, Action<IServiceCollection> addDefault, Func<T, IServiceProvider, T> decorate)
        where T : class
    {
        var defaults = new ServiceCollection();
        addDefault(defaults);
        var inner = defaults.Concat(services).Last(service => service.ServiceType == typeof(T) && !service.IsKeyedService);
        var create = FactoryOf(inner);
        services.Add(new ServiceDescriptor(typeof(T), provider => decorate((T)create(provider), provider), inner.Lifetime));
    }

    private static Func<IServiceProvider, object> FactoryOf(ServiceDescriptor service)
    {
        if (service.ImplementationType is not null)
        {
            return provider => ActivatorUtilities.CreateInstance(provider, service.ImplementationType);
        }

        return service.ImplementationFactory ?? (_ => service.ImplementationInstance!);
    }
}
