using Konsul.Mesh.Server.Features.Diagnostics;
using static Konsul.Mesh.Docs.Tests.ReferencePage;

namespace Konsul.Mesh.Docs.Tests;

public sealed class ChecksReferenceTests
{
    [Fact]
    public void DiagnosisPage_ListsEveryCheck() => AssertPartIsCurrent("diagnosis.md", Table(
        ["Check", "It passes if", "It needs", "It appears only with"],
        CheckTable.All.Select(check => new[] { Code(check.Id), check.Description, check.Needs.Text, check.AppearsWith?.Text ?? "" })));
}
