using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Tests.Features.Ca;

public sealed class CaResponseTests
{
    /// <summary>Half of all clusters had roots that a client could not list: it read the number as a signed one.</summary>
    [Fact]
    public void WriteRoots_SerialNumberBeyondSigned64Bits_FitsThem()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=root", key, HashAlgorithmName.SHA256);
        using var certificate = request.Create(
            request.SubjectName, X509SignatureGenerator.CreateForECDsa(key), DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(1),
            Convert.FromHexString("0102030405060708FFFFFFFFFFFFFF01"));
        var root = new CaRoot { Id = "r", Name = "root", Certificate = certificate.RawData, Active = true, CreatedAt = DateTimeOffset.UnixEpoch };
        using var written = new MemoryStream();
        using (var writer = new Utf8JsonWriter(written))
        {
            CaResponse.WriteRoots(writer, new CaTable(Guid.Empty, [root], 1));
        }

        var number = JsonElement.Parse(written.ToArray()).GetProperty("Roots")[0].GetProperty("SerialNumber");

        Assert.Equal(0x7FFFFFFFFFFFFF01, number.GetInt64());
    }
}
