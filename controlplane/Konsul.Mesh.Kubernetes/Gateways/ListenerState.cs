using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>A Gateway's listener, and what one pass has found out about it.</summary>
internal sealed class ListenerState
{
    private static readonly string[] RouteKinds = ["HTTPRoute", "GRPCRoute"];

    private readonly Func<string, V1Namespace?, bool> _allows = (_, _) => false;

    /// <param name="ns">The Gateway's.</param>
    /// <exception cref="SpecException">It has no name.</exception>
    public ListenerState(SpecNode spec, string ns)
    {
        (Spec, Name) = (spec, spec["name"].Required);
        try
        {
            spec.Only("name", "hostname", "port", "protocol", "tls", "allowedRoutes");
            Port = spec["port"].Number(1, ushort.MaxValue) ?? throw spec["port"].Error("is required");
            (Hostname, IsTls) = (spec["hostname"].Text ?? "", spec["protocol"].Text == "HTTPS");
            if (!IsTls && spec["protocol"].Required != "HTTP")
                throw new SpecException(spec["protocol"].Path, "only HTTP and HTTPS are supported", "UnsupportedProtocol");

            var allowed = spec["allowedRoutes"].Only("kinds", "namespaces");
            var kinds = allowed["kinds"].Items
                .ToLookup(k => RouteKinds.Contains(k["kind"].Text) && k["group"].Text is null or RouteParser.Group);
            Kinds = kinds.Count == 0 ? RouteKinds : [.. kinds[true].Select(k => k["kind"].Required).Distinct()];
            Unresolved = kinds[false].Select(k => new Problem("InvalidRouteKinds", $"{k.Path}: use HTTPRoute or GRPCRoute"))
                .FirstOrDefault();
            _allows = ReadNamespaces(allowed["namespaces"].Only("from", "selector"), ns);

            spec["tls"].Only("mode", "certificateRefs", "options")["mode"].OneOf("Terminate");
            spec["tls"]["options"].Only();
            if (Hostname.Length > 0 && !HostPatterns.IsValid(Hostname))
                throw spec["hostname"].Error("must be a host name");
            if (GatewayPod.ReservedPorts.Contains(Port))
                throw new SpecException(spec["port"].Path, $"the proxy uses port {Port} itself", "PortUnavailable");
        }
        catch (SpecException e)
        {
            Rejected = e.Problem;
        }
    }

    public SpecNode Spec { get; }

    public string Name { get; }

    public int Port { get; }

    /// <summary>Empty for any.</summary>
    public string Hostname { get; } = "";

    public bool IsTls { get; }

    /// <summary>The kinds of route that it takes.</summary>
    public IReadOnlyList<string> Kinds { get; } = [];

    public Problem? Rejected { get; set; }

    public Problem? Conflict { get; set; }

    /// <summary>Its first invalid route kind or certificate.</summary>
    public Problem? Unresolved { get; set; }

    /// <summary>File names, each with a chain and its key in PEM.</summary>
    public OrderedDictionary<string, byte[]> Certificates { get; } = [];

    /// <summary>The attached routes: their kinds and names, with their host names on this listener.</summary>
    public Dictionary<string, Dictionary<string, string[]>> Routes { get; } =
        RouteKinds.ToDictionary(kind => kind, _ => new Dictionary<string, string[]>());

    public bool IsAccepted => (Rejected ?? Conflict) is null;

    public bool IsServed => IsAccepted && Kinds.Count > 0 && (!IsTls || Certificates.Count > 0);

    public bool Allows(string kind, string ns, V1Namespace? labeled) => Kinds.Contains(kind) && _allows(ns, labeled);

    private static Func<string, V1Namespace?, bool> ReadNamespaces(SpecNode namespaces, string own)
    {
        if (namespaces["from"].OneOf("Same", "All", "Selector") is var from and not "Selector")
            return (ns, _) => from == "All" || ns == own;

        var selector = namespaces["selector"] is { IsSet: true } set ? set : throw namespaces["selector"].Error("is required");
        List<(string Key, string Operator, string?[] Values)> terms =
        [
            .. selector.Only("matchLabels", "matchExpressions")["matchLabels"].Map.Select(l => (l.Key, "In", (string?[])[l.Value])),
            .. selector["matchExpressions"].Items.Select(term => (
                term["key"].Required, term["operator"].OneOf("In", "NotIn", "Exists", "DoesNotExist"),
                term["values"].Items.Select(value => value.Text).ToArray())),
        ];
        return (_, ns) => ns is not null && terms.TrueForAll(term => term.Operator switch
        {
            "In" => term.Values.Contains(ns.GetLabel(term.Key)),
            "NotIn" => !term.Values.Contains(ns.GetLabel(term.Key)),
            "Exists" => ns.GetLabel(term.Key) is not null,
            _ => ns.GetLabel(term.Key) is null,
        });
    }
}
