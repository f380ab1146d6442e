using Konsul.Mesh.Model.Versioning;

namespace Konsul.Mesh.Model.Tests;

public sealed class BuildCommitTests
{
    [Theory]
    [InlineData("0123456789ab", " (commit 0123456789ab)")]
    [InlineData("0123456789ab      ", " (commit 0123456789ab)")]
    [InlineData("      ", "")]
    [InlineData(null, "")]
    public void Suffix_OfAStampedOrUnknownCommit_HasNoPadding(string? setting, string suffix) =>
        Assert.Equal(suffix, BuildCommit.SuffixFor(setting));
}
