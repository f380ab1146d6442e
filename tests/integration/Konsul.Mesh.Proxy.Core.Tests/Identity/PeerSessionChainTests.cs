using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Identity;

public sealed class PeerSessionChainTests
{
    [Fact]
    public void IsValid_AfterTheHandshakeDisposedItsIntermediate_FollowsTheBundle()
    {
        using var ca = new CertFactory();
        using var other = ca.Impostor();
        using var chain = new X509Chain();
        var intermediate = ca.Intermediate();
        chain.ChainPolicy.ExtraStore.Add(intermediate);
        using var leaf = ca.Leaf(new LeafShape { Uris = [ca.Id("web").ToString()] }, intermediate);
        var validator = new PeerCertificateValidator(ca.Bundle, SvidUsage.Client, null, TimeProvider.System);
        Assert.True(validator.Validate(this, leaf, chain, SslPolicyErrors.None), validator.FailureReason);
        var (session, now) = (new PeerSession(validator, null), TimeProvider.System.GetUtcNow());

        // SslStream disposes both, the leaf possibly while a sweep is verifying it.
        intermediate.Dispose();
        leaf.Dispose();

        Assert.True(session.IsValid(ca.Bundle with { Roots = [.. other.Bundle.Roots, .. ca.Bundle.Roots] }, now));
        Assert.False(session.IsValid(other.Bundle, now));
    }
}
