using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>A valid route of any kind, with defaults applied and references not yet resolved.</summary>
public sealed record RouteSpec(bool IsGrpc, IReadOnlyList<RouteSpec.Parent> Parents, IReadOnlyList<RouteSpec.Rule> Rules)
{
    /// <summary>They select among a Gateway's listeners, and mean nothing for a Service (GEP-1294).</summary>
    public IReadOnlyList<string> Hostnames { get; init; } = [];

    /// <summary>Why the first invalid rule of a Gateway's route has no backends.</summary>
    public Problem? InvalidRule { get; init; }

    /// <summary>Whether it is a TLSRoute or a TCPRoute, whose rules have only backends.</summary>
    public bool RoutesConnections { get; init; }

    public IEnumerable<Reference> References => Rules.SelectMany(rule => rule.Backends.Select(backend => backend.Target)
        .Concat(rule.Filters.Mirrors.Select(mirror => mirror.Target))
        .Append(rule.Filters.Edge?.ExternalAuth?.Backend)).OfType<Reference>();

    public sealed record Parent(string Field, string Namespace, string Name, int? Port, string? SectionName)
    {
        public bool IsListenerSet { get; init; }
    }

    /// <param name="Matches">Alternatives.</param>
    /// <param name="Backends">In the order of the spec.</param>
    /// <param name="Filters">For all backends.</param>
    public sealed record Rule(
        IReadOnlyList<Match> Matches, IReadOnlyList<Backend> Backends, Filters Filters, ServiceRouteDestination Policy);

    /// <param name="Http">A PathPrefix here matches whole path elements and ends with a slash.</param>
    /// <param name="Precedence">The greater one wins.</param>
    public sealed record Match(ServiceRouteHttpMatch Http, (int, int, int, int, int) Precedence);

    public sealed record Backend(Reference Target, int Weight, Filters Filters);

    public sealed record Reference(string Field, bool IsService, string Namespace, string Name, int Port)
    {
        /// <param name="ns">That of the resource that has the reference.</param>
        internal static Reference Parse(SpecNode node, string ns)
        {
            var isService = node["group"].Text is null or "" or "core" && node["kind"].Text is null or "Service";
            var port = node["port"].Number(1, 65535) ?? (isService ? throw node["port"].Error("is required for a Service") : 0);
            return new Reference(node.Path, isService, node["namespace"].Text ?? ns, node["name"].Required, port);
        }
    }

    /// <param name="Percent">Null for all requests.</param>
    public sealed record Mirror(Reference Target, double? Percent);

    /// <summary>An ExtensionRef filter, which names a RouteFilter in the route's namespace.</summary>
    public sealed record Extension(string Field, string Name);

    public sealed record Filters
    {
        public HeaderModifiers? RequestHeaders { get; init; }

        public HeaderModifiers? ResponseHeaders { get; init; }

        public ServiceRouteRedirect? Redirect { get; init; }

        public CorsPolicy? Cors { get; init; }

        public ImmutableArray<Mirror> Mirrors { get; init; } = [];

        public ImmutableArray<Extension> Extensions { get; init; } = [];

        /// <summary>That of an ExternalAuth filter, and once they are resolved, of the <see cref="Extensions"/>.</summary>
        public RouteFilterSpec? Edge { get; init; }

        /// <summary>The new host of a rewrite. <see cref="RequestHeaders"/> sets it.</summary>
        public string? Host { get; init; }

        /// <summary>The new path of a rewrite or redirect.</summary>
        public string? FullPath { get; init; }

        /// <summary>The new prefix of a rewrite or redirect, without a trailing slash.</summary>
        public string? Prefix { get; init; }
    }

    /// <summary>The parentRefs that are this controller's. It never throws: a malformed reference is not one of them.</summary>
    public static IReadOnlyList<JsonObject> ServiceParents(JsonObject? spec) =>
        [.. (spec?["parentRefs"] as JsonArray ?? []).OfType<JsonObject>().Where(IsServiceParent)];

    /// <summary>The parentRefs that name a Gateway of any class or a ListenerSet, each as written and as read. It never throws.</summary>
    public static IReadOnlyList<(JsonObject Json, Parent Parent)> GatewayParents(string ns, JsonObject? spec) =>
    [
        .. from json in (spec?["parentRefs"] as JsonArray ?? []).OfType<JsonObject>()
           where json["kind"]?.ToString() is null or "Gateway" or "ListenerSet"
               && json["group"]?.ToString() is null or RouteParser.Group
           select (json, new Parent(
               $"spec.parentRefs[{json.GetElementIndex()}]", json["namespace"]?.ToString() ?? ns, $"{json["name"]}",
               int.TryParse(json["port"]?.ToString(), out var port) ? port : null, json["sectionName"]?.ToString())
           {
               IsListenerSet = json["kind"]?.ToString() == "ListenerSet",
           }),
    ];

    /// <summary>Includes a Service in the default group, which is a mistake that no other controller would report.</summary>
    private static bool IsServiceParent(JsonObject parent) =>
        parent["kind"]?.ToString() == "Service" && parent["group"]?.ToString() is null or "" or "core" or RouteParser.Group;
}
