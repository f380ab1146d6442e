using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>Runs once a request has been routed and edited. It writes the response itself or calls <paramref name="forward"/>.</summary>
internal delegate Task SendFilter(RequestPlan plan, Func<Task> forward);
