using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Tests.Text;

public sealed class SpellingTests
{
    [Theory]
    [InlineData("wbe", "web")]
    [InlineData("apii", "api")]
    [InlineData("API", "api")]
    [InlineData("pyament", "payments")]
    [InlineData("payment-v2", "payments-v2")]
    [InlineData("db", null)]
    [InlineData("", null)]
    public void Nearest_Name_IsTheClosestWithinAThird(string given, string? meant) =>
        Assert.Equal(meant, Spelling.Nearest(given, ["web", "api", "payments-v1", "payments-v2", "payments"]));
}
