using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Konsul.Mesh.AspNetCore.Runtime;

/// <summary>
/// Implements the internal interface with which gRPC's client creates the transports of its subchannels. It supplies that client's passive
/// transport, which opens no socket and is always ready. With any factory but its default, a channel allows balancing and connectivity
/// states over a handler whose connections it does not manage.
/// </summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
[SuppressMessage("Performance", "CA1812", Justification = "DispatchProxy creates it.")]
internal class PassiveSubchannels : DispatchProxy
{
    private const string FactoryType = "Grpc.Net.Client.Balancer.Internal.ISubchannelTransportFactory, Grpc.Net.Client";
    private const string TransportType = "Grpc.Net.Client.Balancer.Internal.PassiveSubchannelTransport, Grpc.Net.Client";

    private static readonly Lazy<object?> Factory = new(TryCreateFactory);

    /// <returns>Null for any other type, under Native AOT, and with a release of gRPC's client that lacks those internals.</returns>
    public static object? As(Type service) => service == Type.GetType(FactoryType) ? Factory.Value : null;

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        Activator.CreateInstance(Type.GetType(TransportType, throwOnError: true)!, args);

    private static object? TryCreateFactory()
    {
        if (!RuntimeFeature.IsDynamicCodeSupported || Type.GetType(FactoryType) is not { } factory || Type.GetType(TransportType) is null)
        {
            return null;
        }

        return Create(factory, typeof(PassiveSubchannels));
    }
}
