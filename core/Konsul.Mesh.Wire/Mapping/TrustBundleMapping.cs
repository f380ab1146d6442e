using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Wire.V1;
using TrustBundle = Konsul.Mesh.Model.Identity.TrustBundle;

namespace Konsul.Mesh.Wire.Mapping;

public static class TrustBundleMapping
{
    private const int MaxRoots = 64;

    public static V1.TrustBundle ToWire(TrustBundle bundle)
    {
        var wire = new V1.TrustBundle { TrustDomain = bundle.TrustDomain.ToString(), Peer = bundle.Peer, AllowsTls12 = bundle.AllowsTls12 };
        wire.Peers.AddRange(bundle.Peers.Select(ToWire));
        wire.Roots.AddRange(bundle.Roots.Select(root => ByteString.CopyFrom(root.Span)));
        return wire;
    }

    /// <summary>Returns an error, or null with <paramref name="bundle"/> set. Every root must parse as a certificate.</summary>
    public static string? TryRead(string name, ByteString body, out TrustBundle? bundle)
    {
        bundle = null;
        var fields = new ResourceFields(ResourceType.TrustBundle, name);
        if (!fields.TryParse(V1.TrustBundle.Parser, body, out var wire))
        {
            return fields.Error;
        }

        if (!TrustDomain.TryParse(wire.TrustDomain, out var domain) || wire.TrustDomain != name)
        {
            fields.Fail("trust_domain", "does not match the resource name");
        }

        if (wire.Roots.Count is 0 or > MaxRoots)
        {
            fields.Fail("roots", $"must contain between 1 and {MaxRoots} certificates");
        }
        else if (!wire.Roots.All(IsCertificate))
        {
            fields.Fail("roots", "contains an invalid DER certificate");
        }

        if (fields.Good)
        {
            bundle = Read(domain, wire) with
            {
                Peers = [.. wire.Peers.Select(ReadPeer).OfType<TrustBundle>()],
                AllowsTls12 = wire.AllowsTls12,
            };
        }

        return fields.Error;
    }

    private static TrustBundle Read(TrustDomain domain, V1.TrustBundle wire) =>
        new(domain, [.. wire.Roots.Select(root => (ReadOnlyMemory<byte>)root.ToByteArray())]);

    /// <summary>A peer's invalid root is not trusted, but must not make the proxy reject this mesh's own.</summary>
    private static TrustBundle? ReadPeer(V1.TrustBundle wire) =>
        wire.Peer.Length > 0 && TrustDomain.TryParse(wire.TrustDomain, out var domain)
            ? Read(domain, wire) with { Peer = wire.Peer }
            : null;

    private static bool IsCertificate(ByteString der)
    {
        try
        {
            using var certificate = X509CertificateLoader.LoadCertificate(der.Span);
            return true;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }
}
