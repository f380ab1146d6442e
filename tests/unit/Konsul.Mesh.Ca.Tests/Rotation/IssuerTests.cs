using System.Security.Cryptography;
using Konsul.Mesh.Ca.Import;
using Konsul.Mesh.Ca.Rotation;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Ca.Tests.Rotation;

/// <summary>The rules for intermediates that an external issuer renews.</summary>
public sealed class IssuerTests : CaFixture
{
    private readonly DateTimeOffset _now = Now;
    private readonly ExternalCa _root = ExternalCa.Root();

    [Theory]
    [InlineData(0, 48, null)]
    [InlineData(-100, 17, null)]
    [InlineData(0, 8, null)]
    [InlineData(-64, 10, "is older than the active one")]
    [InlineData(-20, 1, "too soon")]
    public void WhyNotReplace_ActiveWithAThirdLeft_RefusesOnlyWorseOnes(int fromHour, int untilHour, string? objection)
    {
        var actual = Term(fromHour, untilHour).WhyNotReplace(Term(-32, 16), _now);

        Assert.Equal(objection is null, actual is null);
        Assert.Contains(objection ?? "", actual ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void WhyNotReplace_GeneratedRoot_IsKeptOverAnIntermediateThatNothingRenews()
    {
        Assert.Null(Term(-38, 10).WhyNotReplace(null, _now));
        Assert.NotNull(Term(-39, 9).WhyNotReplace(null, _now));
    }

    [Fact]
    public void Read_IntermediateOf48Hours_IsAcceptedOnlyIfItIsRenewed()
    {
        var intermediate = _root.Issue("Mesh", new() { FromDay = 0, UntilDay = 2, PathLength = 0 });

        var renewed = ReadRenewed(intermediate);

        Assert.Equal(intermediate.Certificate.NotAfter.ToUniversalTime(), IssuerTerm.Of(renewed.Certificate, renewed.Key)!.NotAfter);
        Assert.Contains("72 more hours", Assert.Throws<FormatException>(() => Import(intermediate)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Next_IntermediateOfAnIssuer_IsNeverReplacedByAGeneratedRoot()
    {
        var expired = new RotationRoot("a", _now.AddHours(-50), _now.AddHours(-2)) { IsIntermediate = true };
        var status = new RotationStatus { Now = _now, Active = expired };

        Assert.Equal(RotationAction.Publish, RotationPlanner.Next(status, new RotationPolicy()).Action);
        Assert.Equal(RotationAction.Wait, RotationPlanner.Next(status with { HasIssuer = true }, new RotationPolicy()).Action);
    }

    [Fact]
    public void TrustUntil_IntermediateOfSeconds_IsNotKeptForMinutes()
    {
        var old = new RotationRoot("a", _now.AddSeconds(-50), _now.AddSeconds(50)) { IsIntermediate = true };

        Assert.Equal(_now.AddSeconds(60), new RotationPolicy().TrustUntil(old, _now));
    }

    [Theory]
    [InlineData(0, 48)]
    [InlineData(40, 48)]
    [InlineData(60, 61)]
    public void Sign_InASecondaryDatacenter_EndsWithThePrimarysSignatureButLastsAnHour(int signedAtHour, int expiresAtHour)
    {
        using var primary = CertificateAuthority.Open(ReadRenewed(_root.Issue("Mesh", new() { FromDay = 0, UntilDay = 2 })), Kek);
        var own = CertificateAuthority.CreateRoot(Cluster, Kek, Now, datacenter: "dc2");
        using var secondary = CertificateAuthority.Open(own with { CrossSigned = primary.CrossSign(own.Certificate, "dc2", Now) }, Kek);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        var leaf = secondary.Sign(key, SpiffeId.ForService(Domain, "dc2", "web"), LeafPolicy.Default, _now.AddHours(signedAtHour));

        Assert.Equal(_now.AddHours(expiresAtHour), leaf.Certificate!.NotAfter, TimeSpan.FromMinutes(2));
    }

    private static SealedRoot ReadRenewed(ExternalCa ca) => CaImport.Read(Cluster, ca.ChainPem, ca.KeyPem, "", Kek, Now, isRenewed: true);

    private IssuerTerm Term(int fromHour, int untilHour) => new(_now.AddHours(fromHour), _now.AddHours(untilHour), "");
}
