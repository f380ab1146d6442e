using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using k8s;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>The root certificates that a list of caCertificateRefs names, in the key ca.crt of ConfigMaps or Secrets.</summary>
/// <param name="Pem">Only the certificates of the valid references; empty if there is none.</param>
/// <param name="Unresolved">The first invalid reference.</param>
/// <param name="IsPending">An object has not been read yet.</param>
internal sealed record CaBundle(string Pem, Problem? Unresolved, bool IsPending)
{
    public const string NoneValid = "NoValidCACertificate";

    private const string Key = "ca.crt";
    private const string InvalidReference = "InvalidCACertificateRef";
    private const int MaxLength = PemText.MaxBundleBytes;

    private static readonly ConditionalWeakTable<object, string> Known = [];

    /// <param name="ns">That of the resource that has the list.</param>
    /// <param name="invalidKind">The reason for a reference of another kind.</param>
    /// <param name="isGranted">Whether the resource may refer to an object, given its kind, namespace and name.</param>
    public static CaBundle Read(
        SpecNode list, string ns, IObjectSource objects, string invalidKind, Func<string, string, string, bool> isGranted)
    {
        var bundle = new CaBundle("", null, IsPending: false);
        foreach (var reference in list.Items)
        {
            var (kind, name) = (reference["kind"].Required, reference["name"].Required);
            var targetNamespace = reference["namespace"].Text ?? ns;
            var subject = $"{reference.Path}: {kind} {targetNamespace}/{name}";
            if (reference["group"].Text is not (null or "" or "core") || kind is not ("ConfigMap" or "Secret"))
                bundle = bundle.Failing(invalidKind, $"{reference.Path}: only ConfigMaps and Secrets are supported");
            else if (!isGranted(kind, targetNamespace, name))
                bundle = bundle.Failing("RefNotPermitted", $"{subject} needs a ReferenceGrant for namespace {ns}");
            else if (kind == "Secret")
                bundle = bundle.Adding<V1Secret>(objects, targetNamespace, name, subject, TextOf);
            else
                bundle = bundle.Adding<V1ConfigMap>(objects, targetNamespace, name, subject, TextOf);
        }

        return bundle;
    }

    private static string TextOf(V1ConfigMap map) =>
        map.Data?.AsReadOnly().GetValueOrDefault(Key) ?? UnicodeText.DecodeLossy(map.BinaryData?.AsReadOnly().GetValueOrDefault(Key));

    private static string TextOf(V1Secret secret) => UnicodeText.DecodeLossy(secret.Data?.AsReadOnly().GetValueOrDefault(Key));

    /// <summary>Encodes them anew, so that a private key in the same text goes no further.</summary>
    private static string CertificatesIn(string text)
    {
        X509Certificate2Collection certificates = [];
        try
        {
            certificates.ImportPem(text);
            return certificates.Count == 0 ? "" : certificates.ExportCertificatePems() + "\n";
        }
        catch (CryptographicException)
        {
            return "";
        }
        finally
        {
            foreach (var certificate in certificates)
                certificate.Dispose();
        }
    }

    private CaBundle Adding<T>(IObjectSource objects, string ns, string name, string subject, Func<T, string> textOf)
        where T : class, IKubernetesObject<V1ObjectMeta>
    {
        if (!objects.TryGet(ns, name, out T? holder))
            return this with { IsPending = true };
        if (holder is null)
            return Failing(InvalidReference, $"{subject} does not exist");

        var pem = Known.GetValue(holder, _ => CertificatesIn(textOf(holder)));
        if (pem.Length == 0)
            return Failing(InvalidReference, $"{subject} has no PEM certificate in the key {Key}");
        return Pem.Length + pem.Length > MaxLength
            ? Failing(InvalidReference, $"{subject} takes the certificates above {MaxLength} bytes")
            : this with { Pem = Pem + pem };
    }

    private CaBundle Failing(string reason, string message) => this with { Unresolved = Unresolved ?? new(reason, message) };
}
