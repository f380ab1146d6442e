using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Warnings;

namespace Konsul.Mesh.Cli.ConfigFiles;

/// <summary>The routes for Gateways in some files, with their RouteFilters, ranked as the controller would rank them.</summary>
internal sealed class GatewayRouteSet
{
    /// <summary>Stands for the listeners that no route names.</summary>
    private const string OtherListeners = "";

    private readonly Dictionary<(string Namespace, string Name), RouteFilterSpec> _filters = [];
    private readonly List<Route> _routes = [];

    /// <summary>Ignores other kinds of resource, and invalid ones, which have been reported.</summary>
    public void Add(JsonObject resource)
    {
        try
        {
            var (metadata, json) = (new SpecNode(resource["metadata"], "metadata"), resource["spec"] as JsonObject);
            var (kind, ns, name) = ($"{resource["kind"]}", metadata["namespace"].Text ?? Names.DefaultNamespace, metadata["name"].Required);
            if (kind == RouteFilterParser.Kind)
            {
                _filters[(ns, name)] = RouteFilterParser.Parse(new SpecNode(json, "spec"), ns);
            }
            else if (kind is "HTTPRoute" or "GRPCRoute")
            {
                var spec = RouteParser.ParseForGateway(kind == "GRPCRoute", ns, json);
                var order = $"{metadata["creationTimestamp"].Json} {ns}/{name}";
                foreach (var (_, parent) in RouteSpec.GatewayParents(ns, json))
                    _routes.Add(new Route($"{kind} {ns}/{name}", ns, order, spec, parent));
            }
        }
        catch (SpecException)
        {
            // It has no rules to compare.
        }
    }

    /// <summary>Each names a resource, and one of its restricted rules that an open rule shadows.</summary>
    public IEnumerable<string> Warnings()
    {
        var entries = new EntrySet();
        var translated = _routes.Select((route, index) => (route.Name, Entry: ToEntry(route) with { Name = $"{index}" })).ToList();
        translated.ForEach(route => entries.Put(route.Entry));
        return translated.SelectMany(route => ShadowedRules.Of(route.Entry, entries), (route, w) => $"{route.Name} {w.Problem}").Distinct();
    }

    private AttachedRoute ToEntry(Route route)
    {
        // A parent without a sectionName stands for every listener.
        var sections = _routes.Where(other => other.Gateway == route.Gateway).Select(other => other.Parent.SectionName ?? OtherListeners);
        return new AttachedRoute
        {
            Parent = new() { Service = route.Gateway },
            Listeners = route.Parent.SectionName is { } section ? [section] : [.. sections.Distinct()],
            Hostnames = [.. route.Spec.Hostnames],
            Order = route.Order,
            Rules = [.. route.Spec.Rules.SelectMany(rule => ToRules(route, WithFilters(route, rule)))],
        };
    }

    private static IEnumerable<AttachedRule> ToRules(Route route, RouteSpec.Rule rule)
    {
        var (filters, backends) = (rule.Filters, rule.Backends.Select(backend => backend.Target));
        var action = filters.Redirect is not null ? new ServiceRoute { Redirect = filters.Redirect }
            : rule.Backends.Count == 0 ? new() { Response = new() { StatusCode = 500 } }
            : new() { Destination = new() { RequestHeaders = filters.RequestHeaders, RegexRewrite = filters.Edge?.RegexRewrite } };
        return RuleExpansion.Rank(route.Spec.IsGrpc, rule, action).Select(ranked => new AttachedRule
        {
            Precedence = ranked.Precedence,
            Route = ranked.Route,
            Splits = [.. backends.Select(backend => new ServiceSplit { Service = $"{backend.Namespace}/{backend.Name}:{backend.Port}" })],
            Edge = filters.Edge?.ToPolicy("authorizer", "users"),
        });
    }

    /// <summary>A rule whose filter is not in the files may be restricted or open, so it counts as neither.</summary>
    private RouteSpec.Rule WithFilters(Route route, RouteSpec.Rule rule)
    {
        try
        {
            return RuleExpansion.WithExtensions(route.Spec.IsGrpc, rule, filter =>
                _filters.GetValueOrDefault((route.Namespace, filter.Name)) ?? throw new SpecException(filter.Field, "is unknown"));
        }
        catch (SpecException)
        {
            return new RouteSpec.Rule(rule.Matches, [], new(), new());
        }
    }

    /// <summary>A route at one of its parents.</summary>
    private sealed record Route(string Name, string Namespace, string Order, RouteSpec Spec, RouteSpec.Parent Parent)
    {
        public string Gateway => $"{Parent.IsListenerSet} {Parent.Namespace}/{Parent.Name}";
    }
}
