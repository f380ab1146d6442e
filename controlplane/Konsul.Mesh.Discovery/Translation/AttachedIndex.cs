using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>The listeners and routes that apply in one datacenter and Kubernetes cluster, by parent.</summary>
internal sealed class AttachedIndex
{
    public AttachedIndex(StateView view, string datacenter, string cluster)
    {
        var routes = Local<AttachedRoute>(AttachedRoute.KindWord).ToLookup(route => route.Listeners.IsEmpty);
        (GatewayRoutes, ConsumerRoutes) = (routes[false].ToLookup(r => r.Parent!.Service), routes[true].ToLookup(r => r.Parent!.Service));
        ConsumedServices = routes[true].ToLookup(r => QualifiedName.NamespaceOf(r.Name), r => r.Parent!.Service);
        BackendCertFiles = Local<AttachedListeners>(AttachedListeners.KindWord)
            .Where(entry => entry.BackendCertFile.Length > 0)
            .ToLookup(entry => entry.Parent!.Service, entry => entry.BackendCertFile);
        Listeners = Local<AttachedListeners>(AttachedListeners.KindWord)
            .SelectMany(entry => entry.Listeners, (entry, listener) => (entry.Parent!.Service, Listener: listener))
            .ToLookup(pair => pair.Service, pair => pair.Listener);

        IEnumerable<T> Local<T>(string kind) where T : IAttachedEntry =>
            view.Config.OfKind(kind).OfType<T>().Where(entry => entry.Parent?.Datacenter == datacenter && entry.Parent.Cluster == cluster);
    }

    public ILookup<string, GatewayListener> Listeners { get; }

    public ILookup<string, string> BackendCertFiles { get; }

    public ILookup<string, AttachedRoute> GatewayRoutes { get; }

    public ILookup<string, AttachedRoute> ConsumerRoutes { get; }

    /// <summary>By namespace, the parents of its consumer routes.</summary>
    public ILookup<string, string> ConsumedServices { get; }

    public static ulong Version(StateView view) =>
        Math.Max(view.Config.IndexOf(AttachedRoute.KindWord), view.Config.IndexOf(AttachedListeners.KindWord));
}
