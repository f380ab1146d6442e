namespace Konsul.Mesh.Docs.Tests.ConfigFields;

public sealed class ConfigFieldsReferenceTests
{
    [Fact]
    public void ReferencePage_MatchesTheModel() => ReferencePage.AssertCurrent("config-fields.md", ConfigFieldsPage.Blocks());
}
