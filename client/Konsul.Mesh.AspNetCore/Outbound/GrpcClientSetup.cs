using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Tells <see cref="GrpcClients"/> the address of each client of <c>AddGrpcClient</c>, whose options are built before its handler. Their
/// type is in a package that the library does not reference, so this class is offered every type.
/// </summary>
internal sealed class GrpcClientSetup<TOptions>(IServiceProvider services) : IPostConfigureOptions<TOptions>
    where TOptions : class
{
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "With a trimmed property, the client counts as a meshed one.")]
    public void PostConfigure(string? name, TOptions options)
    {
        var type = options.GetType();
        if (name is not null && type is { Name: "GrpcClientFactoryOptions", Namespace: "Grpc.Net.ClientFactory" }
            && type.GetProperty("Address")?.GetValue(options) is Uri address)
        {
            services.GetRequiredService<GrpcClients>().Add(name, address);
        }
    }
}
