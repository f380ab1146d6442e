using System.Runtime.CompilerServices;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>Applies the RouteFilters that a Gateway's route names. A rule whose filter is missing or invalid fails its requests.</summary>
internal sealed class RouteFilterResolver(ClusterCache cache)
{
    private static readonly ConditionalWeakTable<CustomResource, RouteFilterSpec> Parsed = [];

    private readonly ResourceCache<CustomResource> _filters = cache.Watch(GatewayTypes.RouteFilters);

    /// <param name="ns">That of the route.</param>
    /// <returns>The route with the filters' settings, the first problem, and a text that changes when one of the filters does.</returns>
    public (RouteSpec Route, Problem? Unresolved, string Version) Resolve(string ns, RouteSpec route)
    {
        var used = route.Rules.SelectMany(rule => rule.Filters.Extensions).Select(extension => _filters.Get(ns, extension.Name)).ToList();
        if (used.Count == 0)
            return (route, null, "");

        Problem? unresolved = null;
        List<RouteSpec.Rule> rules = [];
        foreach (var rule in route.Rules)
        {
            try
            {
                rules.Add(RuleExpansion.WithExtensions(route.IsGrpc, rule, extension => Read(ns, extension)));
            }
            catch (SpecException e)
            {
                unresolved ??= e.Problem;
                rules.Add(new RouteSpec.Rule(rule.Matches, [], new(), new()));
            }
        }

        var version = string.Join(',', used.Select(filter => $"{filter?.Uid()}/{filter?.Generation()}"));
        return (route with { Rules = rules }, unresolved, version);
    }

    private RouteFilterSpec Read(string ns, RouteSpec.Extension extension)
    {
        var subject = $"{RouteFilterParser.Kind} {ns}/{extension.Name}";
        var resource = _filters.Get(ns, extension.Name)
            ?? throw new SpecException(extension.Field, $"{subject} does not exist", "FilterNotFound");
        try
        {
            return Parsed.GetValue(resource, filter => RouteFilterParser.Parse(new SpecNode(filter.Spec, $"{subject}: spec"), ns));
        }
        catch (SpecException e)
        {
            throw new SpecException(extension.Field, e.Message, "InvalidFilter");
        }
    }
}
