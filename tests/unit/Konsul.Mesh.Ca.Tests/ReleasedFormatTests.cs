using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Ca.Tests;

/// <summary>A sealed key and certificates produced by release 0.1.0 (commit 64895f8) at <see cref="Now"/>.</summary>
public sealed class ReleasedFormatTests
{
    private static readonly DateTimeOffset Now = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly Guid Cluster = Guid.Parse("11111111-2222-3333-4444-555555555555");
    private static readonly byte[] Kek = [.. Enumerable.Range(0, 32).Select(i => (byte)i)];

    private static readonly byte[] Root = Convert.FromBase64String("""
        MIICFjCCAb2gAwIBAgIRAKhHyNTdU3fH3ruhQPAEcNYwCgYIKoZIzj0EAwIwOTEZMBcGA1UECxMQZDlhMTE2NTUzZTE5YWMyZTEcMBoGA1UEAxMTS29uc3VsIENBIFJv
        b3QgQ2VydDAeFw0zMDAxMDExMTU5MzBaFw0zOTEyMzAxMjAwMDBaMDkxGTAXBgNVBAsTEGQ5YTExNjU1M2UxOWFjMmUxHDAaBgNVBAMTE0tvbnN1bCBDQSBSb290IENl
        cnQwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAATfYkS1Zwv6ijedwCmLhbvEr70WLgB2grIZzl0Q90bfT27638sp+IB6tBfq9+f0x4w/GJ8+BwocKLTa44a2xkIio4Gl
        MIGiMA8GA1UdEwEB/wQFMAMBAf8wDgYDVR0PAQH/BAQDAgEGMD8GA1UdEQQ4MDaGNHNwaWZmZTovLzExMTExMTExLTIyMjItMzMzMy00NDQ0LTU1NTU1NTU1NTU1NS5r
        b25zdWwwHQYDVR0OBBYEFNmhFlU+GawuM1zQzEk90yf9hC/UMB8GA1UdIwQYMBaAFNmhFlU+GawuM1zQzEk90yf9hC/UMAoGCCqGSM49BAMCA0cAMEQCICcCMPZlqx9a
        lQQwbJybKe0Uv9uyWw+IGkB1nEhtYM/1AiAb+f4sN3RVonQU1uneeh39/4o8pEMtzLUOWzoOdxpxsg==
        """);

    private static readonly byte[] Key = Convert.FromBase64String("""
        AbNIKOvHvHXUBCiFL9sDUpxCZ6X3kWe/FYq72Y11G5CVZ2paKPZvuhhimOchShb8B5lQ1xhS8RprSUILnHO1cISl2mQQqgpWk8S/QdZvq/x9ctFnzINaL5g1rhjQuvc/
        EBCkllKlUUy6mXLc13PpV15vnvCVh3QQy2+9A4Sr5qUcte52TXt4Err0whGpr3EdXQVVMyScLL9wd+XzqUJU5wzXL9mCqxI=
        """);

    private static readonly byte[] Request = Convert.FromBase64String("""
        MIG7MGICAQAwADBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABOJh/zpmtfTTOAJMiR1A248TBBxqszCduEN0cQwn7EHlM0vx9vq9ExiCEVMR7MG1iCnNmwOGHGSt4VO6
        rGT93vWgADAKBggqhkjOPQQDAgNJADBGAiEAltFMGZjGrrkOjK85JBMb4Qs4ho+3po3w2yQ/PeLQsMUCIQCs9Q+VvEz83UCRxT/SJ7BAa/dtPBx8QtxBVJdGnY0kYA==
        """);

    private static readonly byte[] Leaf = Convert.FromBase64String("""
        MIICOjCCAeCgAwIBAgIQYktiNZAlxAqv+tgXpBja0jAKBggqhkjOPQQDAjA5MRkwFwYDVQQLExBkOWExMTY1NTNlMTlhYzJlMRwwGgYDVQQDExNLb25zdWwgQ0EgUm9v
        dCBDZXJ0MB4XDTMwMDEwMTExNTkzMFoXDTMwMDEwNDEyMDAwMFowADBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABOJh/zpmtfTTOAJMiR1A248TBBxqszCduEN0cQwn
        7EHlM0vx9vq9ExiCEVMR7MG1iCnNmwOGHGSt4VO6rGT93vWjggEBMIH+MAwGA1UdEwEB/wQCMAAwDgYDVR0PAQH/BAQDAgeAMB0GA1UdJQQWMBQGCCsGAQUFBwMBBggr
        BgEFBQcDAjB/BgNVHREBAf8EdTBzhk5zcGlmZmU6Ly8xMTExMTExMS0yMjIyLTMzMzMtNDQ0NC01NTU1NTU1NTU1NTUua29uc3VsL25zL2RlZmF1bHQvZGMvZGMxL3N2
        Yy93ZWKCCXdlYi5sb2NhbIcEfwAAAYcQAAAAAAAAAAAAAAAAAAAAATAdBgNVHQ4EFgQUn+/MCqg4Ofj9tKU3qHnMs2MhilcwHwYDVR0jBBgwFoAU2aEWVT4ZrC4zXNDM
        ST3TJ/2EL9QwCgYIKoZIzj0EAwIDSAAwRQIgPB8R+4k+U2W3WW04xba+fslcY9NXWYQKAXntA6agIcoCIQCYsgjORMCt81ToT901WqmUaFOhY+v/sI0Zamk1/nfphg==
        """);

    private static readonly byte[] SecondaryRoot = Convert.FromBase64String("""
        MIICJTCCAcugAwIBAgIRAPByjxtbmPnG/RwsS0OxiAUwCgYIKoZIzj0EAwIwQDEZMBcGA1UECxMQMWE5M2RmNTJlMTQ3M2IxNjEjMCEGA1UEAxMaS29uc3VsIENBIFJv
        b3QgQ2VydCBpbiBkYzIwHhcNMzAwMTAxMTE1OTMwWhcNMzkxMjMwMTIwMDAwWjBAMRkwFwYDVQQLExAxYTkzZGY1MmUxNDczYjE2MSMwIQYDVQQDExpLb25zdWwgQ0Eg
        Um9vdCBDZXJ0IGluIGRjMjBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABIgwe/ERdL6UoCsC85bYpp0jg2HppLH32AE9G9hYP9yJb/AccXXClNTiMMyDwvBNLtTN3H3e
        DVHbs1DGxnt2HlCjgaUwgaIwDwYDVR0TAQH/BAUwAwEB/zAOBgNVHQ8BAf8EBAMCAQYwPwYDVR0RBDgwNoY0c3BpZmZlOi8vMTExMTExMTEtMjIyMi0zMzMzLTQ0NDQt
        NTU1NTU1NTU1NTU1LmtvbnN1bDAdBgNVHQ4EFgQUGpPfUuFHOxYzZP9J2KqiZW+1cbwwHwYDVR0jBBgwFoAUGpPfUuFHOxYzZP9J2KqiZW+1cbwwCgYIKoZIzj0EAwID
        SAAwRQIgGrP0r/K2NRpVBEMT6qHM5cbvcGG+Yt5iA6L9Viue1TACIQCucowlvGVF+o3chf0JWBZLkN1x2Npez0aAq+OWiMCjMA==
        """);

    private static readonly byte[] CrossSigned = Convert.FromBase64String("""
        MIICIDCCAcagAwIBAgIQBTJVByuSbZY7v1YqyjBCdDAKBggqhkjOPQQDAjA5MRkwFwYDVQQLExBkOWExMTY1NTNlMTlhYzJlMRwwGgYDVQQDExNLb25zdWwgQ0EgUm9v
        dCBDZXJ0MB4XDTMwMDEwMTExNTkzMFoXDTM5MTIzMDEyMDAwMFowQDEZMBcGA1UECxMQMWE5M2RmNTJlMTQ3M2IxNjEjMCEGA1UEAxMaS29uc3VsIENBIFJvb3QgQ2Vy
        dCBpbiBkYzIwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAASIMHvxEXS+lKArAvOW2KadI4Nh6aSx99gBPRvYWD/ciW/wHHF1wpTU4jDMg8LwTS7Uzdx93g1R27NQxsZ7
        dh5Qo4GoMIGlMBIGA1UdEwEB/wQIMAYBAf8CAQAwDgYDVR0PAQH/BAQDAgEGMD8GA1UdEQQ4MDaGNHNwaWZmZTovLzExMTExMTExLTIyMjItMzMzMy00NDQ0LTU1NTU1
        NTU1NTU1NS5rb25zdWwwHQYDVR0OBBYEFBqT31LhRzsWM2T/SdiqomVvtXG8MB8GA1UdIwQYMBaAFNmhFlU+GawuM1zQzEk90yf9hC/UMAoGCCqGSM49BAMCA0gAMEUC
        IQC9tFzWBJ/Pr+8F2C5Wm2yN+B0vsHgy9hlJMutk0Ouc+AIgCNfuJFe85rPQrGddBJHC4MOo3KIJU+0CjHK99LhwW3Y=
        """);

    [Fact]
    public void Open_ReleasedKey_IssuesTheSameLeaf()
    {
        using var ca = Open();
        var policy = new LeafPolicy { DnsNames = ["web.local"], Addresses = [IPAddress.Loopback, IPAddress.IPv6Loopback] };

        var issued = ca.Sign(Request, SpiffeId.ForService(ca.TrustDomain, "default", "dc1", "web"), policy, Now).Certificate!;

        using var leaf = X509CertificateLoader.LoadCertificate(issued.Leaf.Span);
        Assert.True(SvidVerifier.For(ca.Bundle).Verify(leaf, null, Now, SvidUsage.Client).Accepted);
        Assert.Equal(WithoutSerial(Leaf), WithoutSerial(issued.Leaf));
    }

    [Fact]
    public void CrossSign_ReleasedRoot_IssuesTheSameCertificate()
    {
        using var ca = Open();

        Assert.Equal(WithoutSerial(CrossSigned), WithoutSerial(ca.CrossSign(SecondaryRoot, "dc2", Now)));
    }

    [Fact]
    public void CreateRoot_Defaults_HasTheReleasedProfileAndEnvelope()
    {
        var root = CertificateAuthority.CreateRoot(Cluster, Kek, Now);

        Assert.Equal(WithoutKey(Root), WithoutKey(root.Certificate));
        Assert.Equal((Key[0], Key.Length), (root.Key.Span[0], root.Key.Length));
        Assert.NotEmpty(SealedKey.Open(root.Key.Span, Kek, System.Security.Cryptography.SHA256.HashData(root.Certificate.Span)));
    }

    private static CertificateAuthority Open() => CertificateAuthority.Open(new SealedRoot(Cluster, Root, Key, ""), Kek);

    /// <summary>The fields of the TBSCertificate in hex, except for the serial number.</summary>
    private static List<string> WithoutSerial(ReadOnlyMemory<byte> certificate)
    {
        var fields = new List<string>();
        for (var tbs = new AsnReader(certificate, AsnEncodingRules.DER).ReadSequence().ReadSequence(); tbs.HasData;)
        {
            fields.Add(Convert.ToHexString(tbs.ReadEncodedValue().Span));
        }

        fields.RemoveAt(1);
        return fields;
    }

    /// <summary>Also without the public key and what is derived from it.</summary>
    private static string WithoutKey(ReadOnlyMemory<byte> root)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(root.Span);
        var keyId = RootDescription.FromDer(root.Span).SigningKeyId.Replace(":", "", StringComparison.Ordinal);
        string[] derived =
        [
            certificate.GetPublicKeyString(), keyId.ToUpperInvariant(),
            Convert.ToHexString(System.Text.Encoding.ASCII.GetBytes(keyId[..16])),
        ];
        return derived.Aggregate(string.Join(' ', WithoutSerial(root)), (text, part) => text.Replace(part, "*", StringComparison.Ordinal));
    }
}
