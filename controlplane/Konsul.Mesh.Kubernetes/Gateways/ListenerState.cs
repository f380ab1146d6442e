using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>A listener of a Gateway or of a ListenerSet, and what one pass has found out about it.</summary>
internal sealed class ListenerState
{
    private static readonly Dictionary<string, string[]> KindsByProtocol = new()
    {
        ["HTTP"] = ["HTTPRoute", "GRPCRoute"],
        ["HTTPS"] = ["HTTPRoute", "GRPCRoute"],
        ["TLS"] = ["TLSRoute"],
        ["TCP"] = ["TCPRoute"],
    };

    private readonly Func<string, V1Namespace?, bool> _allows = (_, _) => false;

    /// <param name="owner">The Gateway or the ListenerSet.</param>
    /// <exception cref="SpecException">It has no name.</exception>
    public ListenerState(SpecNode spec, CustomResource owner, bool isOfSet)
    {
        (Spec, Name, Owner, IsOfSet) = (spec, spec["name"].Required, owner, isOfSet);
        try
        {
            spec.Only("name", "hostname", "port", "protocol", "tls", "allowedRoutes");
            Port = spec["port"].Number(1, ushort.MaxValue) ?? throw spec["port"].Error("is required");
            Hostname = spec["hostname"].Text ?? "";
            Protocol = spec["protocol"].Required;
            if (!KindsByProtocol.TryGetValue(Protocol, out var supported))
                throw new SpecException(spec["protocol"].Path, "only HTTP, HTTPS, TLS and TCP are supported", "UnsupportedProtocol");

            var allowed = spec["allowedRoutes"].Only("kinds", "namespaces");
            var kinds = allowed["kinds"].Items
                .ToLookup(k => supported.Contains(k["kind"].Text) && k["group"].Text is null or RouteParser.Group);
            Kinds = kinds.Count == 0 ? supported : [.. kinds[true].Select(k => k["kind"].Required).Distinct()];
            Unresolved = kinds[false].Select(k => new Problem("InvalidRouteKinds", $"{k.Path}: use {string.Join(" or ", supported)}"))
                .FirstOrDefault();
            _allows = NamespaceFilter.Read(allowed["namespaces"], owner.Namespace(), "Same", "All", "Selector");

            string[] modes = Protocol == "TLS" ? ["Terminate", "Passthrough"] : ["Terminate"];
            TerminatesTls = spec["tls"].Only("mode", "certificateRefs", "options")["mode"].OneOf(modes) == "Terminate" && IsTls;
            spec["tls"]["options"].Only();
            if (Hostname.Length > 0 && (Protocol == "TCP" || !HostPatterns.IsValid(Hostname)))
                throw spec["hostname"].Error(Protocol == "TCP" ? "must not be set for TCP" : "must be a host name");
            if (GatewayPod.ReservedPorts.Contains(Port))
                throw new SpecException(spec["port"].Path, $"the proxy uses port {Port} itself", "PortUnavailable");
        }
        catch (SpecException e)
        {
            Rejected = e.Problem;
        }
    }

    public SpecNode Spec { get; }

    /// <summary>Unique in its owner.</summary>
    public string Name { get; }

    /// <summary>Unique in the Gateway.</summary>
    public string EntryName => IsOfSet ? $"{Owner.Namespace()}/{Owner.Name()}/{Name}" : Name;

    public CustomResource Owner { get; }

    public bool IsOfSet { get; }

    public int Port { get; }

    /// <summary>Empty for any.</summary>
    public string Hostname { get; } = "";

    /// <summary>HTTP, HTTPS, TLS or TCP, unless it is rejected.</summary>
    public string Protocol { get; } = "";

    /// <summary>Whether its clients speak TLS. Such listeners can share a port, because the server name tells them apart.</summary>
    public bool IsTls => Protocol is "HTTPS" or "TLS";

    public bool TerminatesTls { get; }

    /// <summary>The kinds of route that it takes.</summary>
    public IReadOnlyList<string> Kinds { get; } = [];

    public Problem? Rejected { get; set; }

    public Problem? Conflict { get; set; }

    /// <summary>Set if another TLS listener of its port takes some of the same server names.</summary>
    public Problem? Overlap { get; set; }

    /// <summary>Its first invalid route kind or certificate.</summary>
    public Problem? Unresolved { get; set; }

    /// <summary>The names of files in the Gateway's Secret, each with a chain and its key.</summary>
    public List<string> Certificates { get; } = [];

    /// <summary>The file with the roots of its clients' certificates; null if they need none.</summary>
    public string? ClientRoots { get; set; }

    public bool AllowsUnverifiedClients { get; set; }

    /// <summary>The attached routes by kind and name, with their host names on this listener.</summary>
    public Dictionary<(string Kind, string Name), string[]> Routes { get; } = [];

    public bool IsAccepted => (Rejected ?? Conflict) is null;

    public bool IsServed => IsAccepted && Kinds.Count > 0 && (!TerminatesTls || Certificates.Count > 0);

    public bool Allows(string kind, string ns, V1Namespace? labeled) => Kinds.Contains(kind) && _allows(ns, labeled);

    /// <summary>Whether a route's reference names its owner.</summary>
    public bool BelongsTo(RouteSpec.Parent parent) =>
        (IsOfSet, Owner.Namespace(), Owner.Name()) == (parent.IsListenerSet, parent.Namespace, parent.Name);

    public GatewayListener ToEntry() => new()
    {
        Name = EntryName,
        Port = Port,
        Hostname = Hostname,
        Protocol = Protocol is "TLS" or "TCP" ? Protocol.ToLowerInvariant() : "",
        CertFiles = [.. Certificates.Select(GatewayPod.PathOf)],
        ClientCaFile = ClientRoots is null ? "" : GatewayPod.PathOf(ClientRoots),
        AllowUnverifiedClients = AllowsUnverifiedClients,
    };
}
