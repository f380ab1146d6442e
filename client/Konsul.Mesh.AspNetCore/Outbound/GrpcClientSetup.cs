using System.Diagnostics.CodeAnalysis;
using Grpc.Net.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Tells <see cref="GrpcClients"/> the address of each client of <c>AddGrpcClient</c>, whose options are built before its handler, and
/// gives its channel the mesh's services. The options' type is in a package that the library does not reference, so this class is offered
/// every type.
/// </summary>
internal sealed class GrpcClientSetup<TOptions>(IServiceProvider services) : IPostConfigureOptions<TOptions>
    where TOptions : class
{
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "With a trimmed property, the client counts as a meshed one.")]
    public void PostConfigure(string? name, TOptions options)
    {
        var type = options.GetType();
        if (name is null || type is not { Name: "GrpcClientFactoryOptions", Namespace: "Grpc.Net.ClientFactory" })
        {
            return;
        }

        var clients = services.GetRequiredService<GrpcClients>();
        if (type.GetProperty("Address")?.GetValue(options) is Uri address)
        {
            clients.Add(name, address);
        }

        if (type.GetProperty("ChannelOptionsActions")?.GetValue(options) is ICollection<Action<GrpcChannelOptions>> actions)
        {
            actions.Add(channel => GrpcChannelServices.AddTo(channel, clients));
        }
    }
}
