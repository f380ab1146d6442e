using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>
/// Runs once a request has been routed and edited, and gives the client its response: its own, or the one from <paramref name="send"/>.
/// </summary>
internal delegate Task SendFilter(RequestPlan plan, Func<PooledTask<LocalReply?>> send);
