using System.Text;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>Resolves the certificates of one Gateway, and adds them to the files that its pods mount.</summary>
internal sealed class GatewayCertificates(GatewayState gateway, RouteResolver references, IObjectSource objects)
{
    private const string InvalidCertificate = "InvalidCertificateRef";
    private const string NoRoom = "does not fit in the 1 MiB that all certificates of a Gateway share";

    /// <summary>The certificate that the Gateway presents to backends.</summary>
    public void ReadBackend(SpecNode backend)
    {
        const string File = "backend.pem";
        if (backend.Only("clientCertificateRef")["clientCertificateRef"] is not { IsSet: true } reference)
            return;

        (var isAdded, gateway.Unresolved) = Add(reference, "Gateway", gateway.Namespace, File, "InvalidClientCertificateRef");
        gateway.BackendCertificate = isAdded ? File : null;
    }

    /// <param name="frontend">The Gateway's settings for client certificates.</param>
    public void Read(ListenerState listener, SpecNode frontend)
    {
        if (listener.Protocol == "HTTPS")
            ReadClientRoots(listener, ValidationOf(frontend, listener.Port));

        var list = listener.Spec["tls"]["certificateRefs"];
        if (list.Items.Count == 0)
            listener.Unresolved ??= new(InvalidCertificate, $"{list.Path}: is required");
        foreach (var (index, reference) in list.Items.Index())
        {
            var file = listener.IsAccepted ? FileOf(listener, index) : null;
            var kind = listener.IsOfSet ? "ListenerSet" : "Gateway";
            var (isAdded, problem) = Add(reference, kind, listener.Owner.Namespace(), file, InvalidCertificate);
            listener.Unresolved ??= problem;
            if (isAdded)
                listener.Certificates.Add(file!);
        }
    }

    /// <summary>
    /// Named after what it serves, so that a listener can be renamed or move to another Secret without a gap. A ListenerSet's namespace
    /// counts too, so that it cannot take over the certificate that another team had for the host.
    /// </summary>
    private static string FileOf(ListenerState listener, int index)
    {
        var subject = listener.IsOfSet ? $"{listener.Owner.Namespace()}/{listener.Hostname}" : listener.Hostname;
        return $"{listener.Port}-{GatewayCache.Digest(subject)}-{index}.pem";
    }

    private static SpecNode ValidationOf(SpecNode frontend, int port)
    {
        var ofPort = frontend.Only("default", "perPort")["perPort"].Items
            .FirstOrDefault(item => item.Only("port", "tls")["port"].Number(1, ushort.MaxValue) == port);
        return (ofPort.IsSet ? ofPort["tls"] : frontend["default"]).Only("validation")["validation"];
    }

    /// <summary>Serving without the client certificates that were asked for would admit everyone, so it needs a valid root.</summary>
    private void ReadClientRoots(ListenerState listener, SpecNode validation)
    {
        if (!validation.IsSet)
            return;

        var mode = validation.Only("caCertificateRefs", "mode")["mode"].OneOf("AllowValidOnly", "AllowInsecureFallback");
        var roots = CaBundle.Read(
            validation["caCertificateRefs"], gateway.Namespace, objects, "InvalidCACertificateKind",
            isGranted: (kind, ns, name) => references.IsGranted("Gateway", gateway.Namespace, kind, ns, name));
        gateway.IsPending |= roots.IsPending;
        listener.Unresolved ??= roots.Unresolved;
        listener.ClientRoots = $"{listener.Port}-clients.pem";
        listener.AllowsUnverifiedClients = mode == "AllowInsecureFallback";
        if (roots.Pem.Length == 0)
            listener.Rejected ??= new(CaBundle.NoneValid, roots.Unresolved?.Message ?? $"{validation.Path}: needs a CA certificate");
        else if (!gateway.Files.TryAdd(listener.ClientRoots, Encoding.ASCII.GetBytes(roots.Pem)))
            listener.Rejected ??= new(CaBundle.NoneValid, $"{validation.Path}: {NoRoom}");
    }

    /// <param name="kind">That of the resource that has the reference, in namespace <paramref name="from"/>.</param>
    /// <param name="file">Null only checks the reference.</param>
    private (bool IsAdded, Problem? Problem) Add(SpecNode reference, string kind, string from, string? file, string invalid)
    {
        if (reference["group"].Text is not (null or "" or "core") || reference["kind"].Text is not (null or "Secret"))
            return (false, new(invalid, $"{reference.Path}: only Secrets are supported"));

        var (ns, name) = (reference["namespace"].Text ?? from, reference["name"].Required);
        var subject = $"{reference.Path}: Secret {ns}/{name}";
        if (!references.IsGranted(kind, from, "Secret", ns, name))
            return (false, new("RefNotPermitted", $"{subject} needs a ReferenceGrant for {kind}s in namespace {from}"));
        gateway.IsPending |= !objects.TryGet(ns, name, out V1Secret? secret);
        if (secret is null)
            return (false, new(invalid, $"{subject} does not exist"));

        var bundle = CertificateBundle.Of(secret);
        var pem = file is null ? null : bundle.Pem ?? gateway.Certificates?.Data?.AsReadOnly().GetValueOrDefault(file);
        if (pem is not null && !gateway.Files.TryAdd(file!, pem))
            return (false, new(invalid, $"{subject} {NoRoom}"));

        var previous = pem is null ? "" : " (the previous certificate stays in use)";
        return (pem is not null, bundle.Pem is null ? new(invalid, $"{subject} {bundle.Error}{previous}") : null);
    }
}
