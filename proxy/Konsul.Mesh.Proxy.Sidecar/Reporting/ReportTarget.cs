using Grpc.Core;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

/// <summary>The connection that holds the discovery stream.</summary>
/// <param name="Invoker">Shared with that stream.</param>
/// <param name="Token">The ACL token.</param>
/// <param name="Since">When that stream was accepted. A new one may have reached a new or upgraded server.</param>
internal sealed record ReportTarget(CallInvoker Invoker, AclCredential Token, DateTimeOffset Since)
{
    /// <summary>Null without a stream. Bypasses <see cref="ServerPool.Dial"/>: a refused report never counts against the token.</summary>
    public static ReportTarget? Of(ServerPool servers, DiscoveryState discovery) =>
        discovery.ConnectedSince is { } since ? new(servers.Link(discovery.Server).Invoker, servers.Credential, since) : null;
}
