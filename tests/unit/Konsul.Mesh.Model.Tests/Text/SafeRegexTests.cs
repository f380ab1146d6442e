using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Tests.Text;

public sealed class SafeRegexTests
{
    private const string Uuid = "[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}";

    [Theory]
    [InlineData("/orgs/" + Uuid + "/users/" + Uuid + "/items/" + Uuid)]
    [InlineData("a{1000}")]
    [InlineData("(ab|c[]d]{2}){3,}x?")]
    [InlineData("[{]{2}\\{5000\\}")]
    public void Check_Usual_IsTaken(string pattern) => Assert.Null(SafeRegex.Check(pattern));

    [Theory]
    [InlineData("a{1001}", "too large after expanding its repetitions")]
    [InlineData("(a{200}){200}", "too large after expanding its repetitions")]
    [InlineData("((((a{10}){10}){10}){10}){10}", "too large after expanding its repetitions")]
    [InlineData("a{999999999}", "too large after expanding its repetitions")]
    [InlineData("(", "is not a valid regular expression")]
    [InlineData("(?=a)", "backtracking construct")]
    public void Check_Dangerous_IsRefused(string pattern, string reason) =>
        Assert.Contains(reason, SafeRegex.Check(pattern), StringComparison.Ordinal);

    [Fact]
    public void CompileWhole_Alternatives_AreAllAnchored()
    {
        var pattern = SafeRegex.CompileWhole("/a|/b");

        Assert.True(pattern.IsMatch("/a"));
        Assert.False(pattern.IsMatch("/ax"));
        Assert.False(pattern.IsMatch("x/b"));
    }
}
