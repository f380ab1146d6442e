using System.Net;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>What egress needs from the machine's network.</summary>
internal sealed record HostNetwork
{
    public Func<SocketStream, IPEndPoint?> OriginalDestinationOf { get; init; } = OriginalDestination.Of;

    /// <inheritdoc cref="HappyEyeballs.ResolveAsync"/>
    public Func<string, int, CancellationToken, Task<IPEndPoint[]>> ResolveAsync { get; init; } = HappyEyeballs.ResolveAsync;

    /// <summary>The addresses that a Destination never leads to.</summary>
    public Func<IPAddress, bool> IsLocal { get; init; } = LocalAddresses.IsScoped;
}
