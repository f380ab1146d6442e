using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Tests.Acl;

/// <summary>Older servers parse the same stored rules, so the syntax that only files have must stay out of them.</summary>
public sealed class AclRuleLanguageTests
{
    [Theory]
    [InlineData("""key app { policy = "read" }""")]
    [InlineData("""key "\u0061" { policy = "read" }""")]
    [InlineData("""key "\a" { policy = "read" }""")]
    [InlineData("""key "${f("x y")}" { policy = "read" }""")]
    public void Parse_SyntaxOfFiles_IsRejected(string rules)
    {
        Assert.NotNull(HclParser.ParseFile(rules).Find("key"));
        Assert.Throws<FormatException>(() => AclRuleParser.Parse(rules));
    }

    [Fact]
    public void Parse_EscapeWithinBraces_IsStillDecoded() => Assert.Equal(
        AclRuleParser.Parse("""{"key":{"${\\}":{"policy":"deny"}}}""")[0], AclRuleParser.Parse("""key "${\\}" { policy = "deny" }""")[0]);
}
