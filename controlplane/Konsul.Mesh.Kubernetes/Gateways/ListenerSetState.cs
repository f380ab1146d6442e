using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>A ListenerSet that asks to join a Gateway.</summary>
/// <param name="Listeners">Empty if it is rejected.</param>
internal sealed record ListenerSetState(CustomResource Resource, IReadOnlyList<ListenerState> Listeners, Problem? Rejected = null)
{
    /// <summary>Null if it adds a listener to the Gateway.</summary>
    public Problem? Unattached => Rejected
        ?? (Listeners.Any(listener => listener.IsServed) ? null : new("ListenersNotValid", "no listener can serve; see status.listeners"));
}
