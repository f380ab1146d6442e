using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>
/// Counts the namespaces of Gateways and of their possible backends as meshed, which puts their pods in the catalog. It follows the cache
/// on every replica, so that a new leader never removes those pods.
/// </summary>
internal sealed class GatewayNamespaces(ClusterCache cache, GatewayCache gateways, MeshedNamespaces meshed)
{
    private readonly ResourceCache<CustomResource> _grants = cache.Watch(RouteResolver.ReferenceGrants);

    /// <summary>How many routes of a namespace name a Gateway or a ListenerSet.</summary>
    private readonly Dictionary<(string From, RouteSpec.Parent Parent), int> _references = [];
    private readonly Lock _lock = new();
    private HashSet<string> _current = [];

    /// <summary>Call it while the cache is empty.</summary>
    public void Follow(IEnumerable<ResourceType> routeTypes)
    {
        foreach (var type in routeTypes)
            cache.Watch(type).Changed += OnRoute;
        foreach (var source in new[] { gateways.Classes, gateways.Gateways, gateways.ListenerSets, _grants })
            source.Changed += (_, _) => Update();
        cache.Services.Changed += (old, now) =>
        {
            if ((now ?? old).GetLabel(Annotations.Gateway) is not null)
                Update();
        };
    }

    private void OnRoute(CustomResource? old, CustomResource? now)
    {
        lock (_lock)
        {
            if (Count(now, 1) | Count(old, -1))
                Update();
        }
    }

    /// <returns>Whether a reference was the first or the last of its kind.</returns>
    private bool Count(CustomResource? route, int step)
    {
        var before = _references.Count;
        foreach (var (_, parent) in RouteSpec.GatewayParents(route?.Namespace() ?? "", route?.Spec))
        {
            var key = (route.Namespace(), parent with { Field = "", Port = null, SectionName = null });
            if ((_references[key] = _references.GetValueOrDefault(key) + step) == 0)
                _references.Remove(key);
        }

        return _references.Count != before;
    }

    private void Update()
    {
        lock (_lock)
        {
            var routed = _references.Keys.Where(r => gateways.IsOurs(gateways.GatewayOf(r.Parent))).Select(r => r.From).ToHashSet();
            var granting = _grants.All.Where(grant => (grant.Spec?["from"] as JsonArray ?? []).OfType<JsonObject>()
                .Any(from => $"{from["kind"]}" is not ("Gateway" or "ListenerSet") && routed.Contains($"{from["namespace"]}")));
            HashSet<string> next = [.. routed, .. gateways.Gateways.All.Where(gateways.IsOurs).Concat(granting).Select(r => r.Namespace())];
            foreach (var ns in next.Union(_current))
                meshed.Count(ns, _current.Contains(ns), next.Contains(ns));
            _current = next;
        }
    }
}
