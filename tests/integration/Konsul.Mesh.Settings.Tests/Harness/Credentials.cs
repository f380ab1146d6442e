using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>The certificates, keys and tokens that rows refer to.</summary>
internal sealed class Credentials : IDisposable
{
    private readonly Dictionary<SpiffeId, WorkloadIdentity> _identities = [];

    public Credentials()
    {
        using var jwt = new TestJwt();
        Site = Certs.Leaf(new LeafShape { Subject = "CN=site", DnsNames = ["site.test", "localhost"] });
        using var key = Site.GetECDsaPrivateKey()!;
        Add("ca", Certs.Root.ExportCertificatePem());
        Add("cert", Site.ExportCertificatePem());
        Add("key", key.ExportPkcs8PrivateKeyPem());
        Add("bundle", $"{Variables["cert"]}\n{Variables["key"]}");
        Add("jwks", jwt.KeySet);
        Add("users", "alice:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=");
        foreach (var (name, who, hours) in new[] { ("admin", "admin", 1), ("guest", "guest", 1), ("expired", "admin", -1) })
        {
            var expiry = DateTimeOffset.UtcNow.AddHours(hours).ToUnixTimeSeconds();
            Variables[name + "Token"] = jwt.Sign("ES256", $$"""{"iss":"{{who}}","aud":"{{who}}","role":"{{who}}","exp":{{expiry}}}""");
        }
    }

    public CertFactory Certs { get; } = new();

    /// <summary>The CA of dc2 where it is a peer.</summary>
    public CertFactory PeerCerts { get; } = new();

    public TemporaryFolder Folder { get; } = new();

    public X509Certificate2 Site { get; }

    public Dictionary<string, string> Variables { get; } = [];

    public WorkloadIdentity Identity(string datacenter, string service, CertFactory? certs = null)
    {
        certs ??= Certs;
        lock (_identities)
        {
            var id = SpiffeId.ForService(certs.TrustDomain, datacenter, service);
            return _identities[id] = _identities.GetValueOrDefault(id) ?? certs.Identity(id, certs.Leaf(id));
        }
    }

    public void Dispose()
    {
        Site.Dispose();
        Certs.Dispose();
        PeerCerts.Dispose();
        Folder.Dispose();
    }

    private void Add(string name, string text)
    {
        File.WriteAllText(Variables[name + "File"] = Folder.File(name), Variables[name] = text);
        Variables[name + "Base64"] = Convert.ToBase64String(Encoding.UTF8.GetBytes(text));
    }
}
