using System.Text.RegularExpressions;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Docs.Tests.ReferencePage;

namespace Konsul.Mesh.Docs.Tests.MeshApi;

public sealed class MeshApiReferenceTests
{
    /// <summary>The server's tests check that this file has a request for each of its routes.</summary>
    private const string AclMatrix = "tests/integration/Konsul.Mesh.Server.Tests/Features/Acl/Matrix/routes.txt";

    [Fact]
    public void ReferencePage_MatchesTheContract() => AssertCurrent("mesh-api.md", MeshApiPage.Blocks());

    [Fact]
    public void OpenApiDocument_MatchesTheContract()
    {
        var generated = OpenApiDocument.Generate();

        var committed = GoldenFile.Expected(Path.Combine(Root, "docs", "reference", "mesh-api.json"), generated);

        Assert.True(generated == committed, "docs/reference/mesh-api.json is out of date; run `make docs`.");
    }

    [Fact]
    public void Contract_HasExactlyTheRoutesThatTheServerServes()
    {
        var requests = File.ReadLines(Path.Combine(Root, AclMatrix))
            .Select(line => Regex.Match(line, @"^[A-Z]+ /v1/mesh/[^\s?]+").Value)
            .Where(request => request.Length > 0)
            .ToList();

        Assert.All(requests, request => Assert.Single(Contract.Routes, route => Takes(route, request)));
        Assert.All(Contract.Routes, route => Assert.Contains(requests, request => Takes(route, request)));
    }

    private static bool Takes(MeshRoute route, string request)
    {
        var path = Regex.Replace(route.Path, @"\{\w+\}", ".+");
        return Regex.IsMatch(request, $"^{route.Method} {path}$");
    }
}
