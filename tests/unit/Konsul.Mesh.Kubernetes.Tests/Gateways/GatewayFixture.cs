using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Gateways;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Resources;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Kubernetes.Tests.Gateways;

/// <summary>The base of tests that start with the Gateway edge and the Service api in the namespace prod.</summary>
public abstract class GatewayFixture
{
    private protected const string Http = "{name: http, protocol: HTTP, port: 80}";
    private protected const string ToApi = "backendRefs: [{name: api, port: 80}]";

    private protected GatewayFixture()
    {
        Mesh.Apply("GatewayClass", "konsul", "{controllerName: konsul.io/mesh-controller}", ns: "");
        Mesh.AddService("api");
        Gateway(Http);
    }

    private protected ResourceHarness Mesh { get; } = new();

    private protected GatewayState State => Mesh.Plan.Gateways[("prod", "edge")];

    private protected AttachedListeners Entry => Mesh.Server.OfKind(AttachedListeners.KindWord).Cast<AttachedListeners>().Single();

    private protected IEnumerable<string> Served => Entry.Listeners.Select(l => l.Name);

    private protected IEnumerable<AttachedRoute> Routes => Mesh.Server.OfKind(AttachedRoute.KindWord).Cast<AttachedRoute>();

    private protected AttachedRule FirstRule => Routes.Single().Rules[0];

    private protected static string Reason(JsonNode? holder, string type) =>
        holder!["conditions"]!.AsArray().Where(c => $"{c!["type"]}" == type).Select(c => $"{c!["reason"]}: {c["message"]}").Single();

    private protected CustomResource Gateway(string listeners, string more = "") =>
        Mesh.Apply("Gateway", "edge", $"{{gatewayClassName: konsul, listeners: [{listeners}], {more}}}");

    private protected CustomResource Route(string name, string fields, string ns = "prod", string kind = "HTTPRoute") =>
        Mesh.Apply(kind, name, $"{{parentRefs: [{{name: edge, namespace: prod}}], {fields}}}", ns);

    private protected JsonObject Status() => GatewayStatus.Of(State, null, null, [], null, default);

    /// <summary>Adds the Secret site with a certificate and its key, and the ConfigMap ca with its root.</summary>
    /// <returns>The root.</returns>
    private protected string AddCertificates(string ns = "prod")
    {
        using var certs = new CertFactory();
        using var leaf = certs.Leaf(certs.Id("site"));
        using var key = leaf.GetECDsaPrivateKey()!;
        (string Name, string Pem)[] files = [("tls.crt", leaf.ExportCertificatePem()), ("tls.key", key.ExportPkcs8PrivateKeyPem())];
        Mesh.Objects.Items.Add(new V1Secret
        {
            Metadata = new() { NamespaceProperty = ns, Name = "site" },
            Data = files.ToDictionary(file => file.Name, file => Encoding.ASCII.GetBytes(file.Pem)),
        });
        var root = certs.Root.ExportCertificatePem();
        SetRoots(root, ns);
        return root;
    }

    private protected void SetRoots(string text, string ns = "prod") => Mesh.Objects.Items.Add(new V1ConfigMap
    {
        Metadata = new() { NamespaceProperty = ns, Name = "ca" },
        Data = new Dictionary<string, string> { ["ca.crt"] = text },
    });
}
