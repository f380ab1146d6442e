using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Tests.Text;

public sealed class DistinguishedNameTests
{
    [Theory]
    [InlineData(" CN = Site  Reliability , OU=Groups,DC=com ", "cn=site reliability,ou=groups,dc=com")]
    [InlineData(@"CN=Smith\2C J.,DC=com", @"cn=smith\, j.,dc=com")]
    [InlineData(@"cn=a\,ou=b,dc=com", @"cn=a\,ou=b,dc=com")]
    [InlineData(@"cn=a\\,ou=b", @"cn=a\\,ou=b")]
    [InlineData(@"CN=\C3\84rzte,DC=de", "cn=ärzte,dc=de")]
    [InlineData("UID=b + CN=a,DC=com", "cn=a+uid=b,dc=com")]
    [InlineData("", null)]
    [InlineData("Engineering", null)]
    [InlineData("cn=a,", null)]
    [InlineData("cn=a,b", null)]
    [InlineData(@"cn=a\", null)]
    public void Normalize_GivesOneSpelling(string text, string? expected) => Assert.Equal(expected, DistinguishedName.Normalize(text));
}
