using System.Diagnostics.CodeAnalysis;
using Konsul.Mesh.AspNetCore.Configuration;
using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Attaches the clients with which authentication schemes fetch keys and tokens, so that an identity provider can be a service. The types
/// of their options are in packages that the library does not reference, so this class is offered every type.
/// </summary>
/// <remarks>It must run before a scheme's own setup, which builds the client from the handler.</remarks>
internal sealed class BackchannelSetup<TOptions>(IServiceProvider services) : IPostConfigureOptions<TOptions>
    where TOptions : class
{
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed property leaves the client as it is.")]
    public void PostConfigure(string? name, TOptions options)
    {
        if (options is not AuthenticationSchemeOptions || !services.GetRequiredService<MeshSwitch>().IsOn)
        {
            return;
        }

        if (options is RemoteAuthenticationOptions remote)
        {
            remote.BackchannelHttpHandler = Attach(remote.BackchannelHttpHandler, name);
            return;
        }

        // The options of JWT bearer have the same property without that base class.
        var property = options.GetType().GetProperty(nameof(RemoteAuthenticationOptions.BackchannelHttpHandler));
        if (property is { CanRead: true, CanWrite: true } && property.PropertyType == typeof(HttpMessageHandler))
        {
            property.SetValue(options, Attach(property.GetValue(options) as HttpMessageHandler, name));
        }
    }

    private HttpMessageHandler Attach(HttpMessageHandler? own, string? scheme) =>
        services.GetRequiredService<MeshHandlers>().Attach(own ?? new SocketsHttpHandler(), $"The authentication scheme \"{scheme}\"");
}
