using System.Net;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>Reads Gateways, and resolves their certificates and parameters.</summary>
internal sealed class GatewayResolver(GatewayCache gateways, RouteResolver references, IObjectSource objects)
{
    private const string InvalidParameters = "InvalidParameters";
    private const string InvalidCertificate = "InvalidCertificateRef";

    public IEnumerable<GatewayState> Gateways() => gateways.Gateways.All.Where(gateways.IsOurs).Select(Resolve);

    /// <summary>This controller's classes whose parameters have been read.</summary>
    public List<(CustomResource Class, Problem? Rejected)> Classes()
    {
        List<(CustomResource, Problem?)> classes = [];
        foreach (var resource in gateways.Classes.All.Where(GatewayCache.IsOurClass))
        {
            try
            {
                if (ParametersOf(resource, "spec") is not null)
                    classes.Add((resource, null));
            }
            catch (SpecException e)
            {
                classes.Add((resource, new(InvalidParameters, e.Message)));
            }
        }

        return classes;
    }

    private static void FindConflicts(List<ListenerState> listeners)
    {
        var valid = listeners.FindAll(l => l.Rejected is null);
        foreach (var listener in valid)
        {
            var (others, at) = (valid.FindAll(l => l != listener && l.Port == listener.Port), listener.Spec.Path);
            listener.Conflict = others.Find(l => l.IsTls != listener.IsTls) is { } mixed
                ? new("ProtocolConflict", $"{at}.protocol: listener {mixed.Name} has another protocol on this port")
                : others.Find(l => l.Hostname == listener.Hostname) is { } same
                ? new("HostnameConflict", $"{at}.hostname: listener {same.Name} has the same host name and port")
                : null;
        }
    }

    private static string? ReadAddress(SpecNode list) => list.Items switch
    {
        [] => null,
        [var one] when one["type"].Text is null or "IPAddress" && one["value"].Text is null or "" => null,
        [var one] when one["type"].Text is null or "IPAddress" && IPAddress.TryParse(one["value"].Text, out var ip) => ip.ToString(),
        _ => throw new SpecException(list.Path, "only one address, of type IPAddress, is supported", "UnsupportedAddress"),
    };

    private GatewayState Resolve(CustomResource resource)
    {
        var (gateway, spec) = (new GatewayState(resource), new SpecNode(resource.Spec, "spec"));
        gateway.IsPending = !(objects.TryGet(gateway.Namespace, gateway.Workload, out V1Deployment? deployment)
            & objects.TryGet(gateway.Namespace, gateway.Workload, out V1Secret? mounted));
        gateway.Deployment = GatewayCache.IsOwnedBy(deployment, resource) ? deployment : null;
        gateway.Certificates = GatewayCache.IsOwnedBy(mounted, resource) ? mounted : null;
        try
        {
            ReadListeners(gateway, spec);
            ReadInfrastructure(gateway, spec);
        }
        catch (SpecException e)
        {
            gateway.Rejected = e.Problem.Reason == "UnsupportedValue" ? e.Problem with { Reason = "Invalid" } : e.Problem;
        }

        return gateway;
    }

    private void ReadListeners(GatewayState gateway, SpecNode spec)
    {
        gateway.Listeners.AddRange(spec["listeners"].Items.Select(l => new ListenerState(l, gateway.Namespace)).DistinctBy(l => l.Name));
        FindConflicts(gateway.Listeners);
        foreach (var listener in gateway.Listeners.Where(l => l is { IsTls: true, Rejected: null }))
        {
            // Serving without the client certificates that were asked for would admit everyone.
            if (spec["tls"]["frontend"] is { IsSet: true } frontend)
                listener.Rejected = frontend.Error("client certificate validation is not supported").Problem;

            var list = listener.Spec["tls"]["certificateRefs"];
            var problems = list.Items.Select((reference, i) => AddCertificate(gateway, listener, reference, i)).ToList();
            listener.Unresolved ??=
                problems is [] ? new(InvalidCertificate, $"{list.Path}: is required") : problems.Find(p => p is not null);
        }

        if (!gateway.Listeners.Exists(l => l.IsAccepted))
            throw new SpecException("spec.listeners", "no listener is accepted; see status.listeners", "ListenersNotValid");
    }

    private void ReadInfrastructure(GatewayState gateway, SpecNode spec)
    {
        spec.Only("gatewayClassName", "listeners", "addresses", "infrastructure", "allowedListeners", "tls")["tls"].Only("frontend");
        spec["allowedListeners"]["namespaces"]["from"].OneOf("None");
        var infrastructure = spec["infrastructure"].Only("labels", "annotations", "parametersRef");
        (gateway.Labels, gateway.Annotations) = (infrastructure["labels"].Map, infrastructure["annotations"].Map);
        gateway.Address = ReadAddress(spec["addresses"]);

        var inherited = gateways.ClassOf(gateway.Resource) ?? throw spec["gatewayClassName"].Error("the GatewayClass does not exist");
        if (ParametersOf(inherited, $"GatewayClass {inherited.Name()}: spec") is { } defaults
            && Merge(defaults, infrastructure["parametersRef"], gateway.Namespace) is { } parameters)
            gateway.Parameters = parameters;
        else
            gateway.IsPending = true;
    }

    private GatewayParameters? ParametersOf(CustomResource gatewayClass, string path) =>
        new SpecNode(gatewayClass.Spec, path)["parametersRef"] is { IsSet: true } reference
            ? Merge(new(), reference, reference["namespace"].Required)
            : new();

    /// <returns>Null while the ConfigMap has not been read.</returns>
    private GatewayParameters? Merge(GatewayParameters defaults, SpecNode reference, string ns)
    {
        if (!reference.IsSet)
            return defaults;
        if (reference["group"].Text is not (null or "" or "core") || reference["kind"].Text != "ConfigMap")
            throw new SpecException(reference.Path, "only a ConfigMap is supported", InvalidParameters);
        var name = reference["name"].Required;
        if (!objects.TryGet(ns, name, out V1ConfigMap? map))
            return null;
        if (map is null)
            throw new SpecException(reference.Path, $"ConfigMap {ns}/{name} does not exist", InvalidParameters);
        try
        {
            return defaults.With(map);
        }
        catch (SpecException e)
        {
            throw new SpecException(reference.Path, $"ConfigMap {ns}/{name}: {e.Message}", InvalidParameters);
        }
    }

    private Problem? AddCertificate(GatewayState gateway, ListenerState listener, SpecNode reference, int index)
    {
        if (reference["group"].Text is not (null or "" or "core") || reference["kind"].Text is not (null or "Secret"))
            return new(InvalidCertificate, $"{reference.Path}: only Secrets are supported");
        var (ns, name) = (reference["namespace"].Text ?? gateway.Namespace, reference["name"].Required);
        var subject = $"{reference.Path}: Secret {ns}/{name}";
        if (!references.IsGranted("Gateway", gateway.Namespace, "Secret", ns, name))
            return new("RefNotPermitted", $"{subject} needs a ReferenceGrant for Gateways in namespace {gateway.Namespace}");
        gateway.IsPending |= !objects.TryGet(ns, name, out V1Secret? secret);
        if (secret is null)
            return new(InvalidCertificate, $"{subject} does not exist");

        // Named after what it serves, so that a listener can be renamed or move to another Secret without a gap.
        var (file, bundle) = ($"{listener.Port}-{GatewayCache.Digest(listener.Hostname)}-{index}.pem", CertificateBundle.Of(secret));
        var pem = bundle.Pem ?? gateway.Certificates?.Data?.AsReadOnly().GetValueOrDefault(file);
        if (pem is not null)
            listener.Certificates[file] = pem;
        return bundle.Pem is not null ? null
            : new(InvalidCertificate, $"{subject} {bundle.Error}{(pem is null ? "" : " (the previous certificate stays in use)")}");
    }
}
