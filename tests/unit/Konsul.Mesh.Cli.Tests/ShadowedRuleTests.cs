using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

public sealed class ShadowedRuleTests
{
    private const string Office = "{type: ExtensionRef, extensionRef: {group: konsul.io, kind: RouteFilter, name: office}}";
    private const string Regex = "{type: RegularExpression, value: ";
    private const string ToRoot = "{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}";

    [Theory]
    [InlineData($"path: {Regex}'/(.*)'}}", "", "/admin/x")]
    [InlineData($@"path: {Regex}'.*\.php'}}", "", "/admin/x/x+.php")]
    [InlineData("path: {value: /admin}, headers: [{name: x-canary, value: a}]", "", "/admin/x")]
    [InlineData("path: {value: /public}", ToRoot, "/public/admin/x")]
    [InlineData("path: {value: /}", "", null)]
    [InlineData("path: {value: /admin/health}", "", null)]
    [InlineData("path: {type: Exact, value: /admin}", "", null)]
    [InlineData($@"path: {Regex}'/admin/.*\.css'}}", "", null)]
    [InlineData("path: {value: /admin}, method: OPTIONS", "", null)]
    [InlineData($"path: {Regex}'/(.*)'}}", Office, null)]
    public async Task OpenRule_OfAnotherRoute_IsNamedWithAPathThatGetsThrough(string match, string filter, string? proof)
    {
        var error = await ValidateAsync(Gateway(Route("open", match, filter)));

        Assert.Equal(proof is not null, error.Contains("warning: HTTPRoute default/admin restricts /admin/"));
        Assert.Matches(proof is null ? "valid" : $"requests such as {proof};", error);
    }

    [Theory]
    [InlineData("hostnames: [a.test]", "hostnames: [b.test]", false)]
    [InlineData("{name: edge}", "{name: other}", false)]
    [InlineData("{name: edge}", "{name: edge, sectionName: https}", true)]
    [InlineData("hostnames: [a.test]", "hostnames: ['*.test']", false)]
    public async Task OpenRule_CountsOnlyOnTheSameHostAndListener(string text, string replacement, bool warns)
    {
        var open = Route("open", $"path: {Regex}'/(.*)'}}", "").Replace(text, replacement);

        Assert.Equal(warns, (await ValidateAsync(Gateway(open))).Contains("is tried first"));
    }

    [Fact]
    public async Task Rule_WithAnotherKindOfCheck_ShadowsToo()
    {
        var staff = Route("staff", $"path: {Regex}'/.*'}}", Office.Replace("office", "staff"));
        const string Filter =
            "apiVersion: konsul.io/v1alpha1\nkind: RouteFilter\nmetadata: {name: staff}\nspec: {basicAuth: {secretRef: {name: a}}}";

        Assert.Contains("but the less restricted rule for /.* is tried first", await ValidateAsync(Gateway($"{staff}\n---\n{Filter}")));
    }

    [Fact]
    public async Task Restriction_OfSomeMethods_LeavesTheOthersOpenOnPurpose()
    {
        var routes = Gateway(Route("open", "path: {value: /}", "")).Replace("path: {value: /admin}", "path: {value: /admin}, method: POST");

        Assert.DoesNotContain("warning", await ValidateAsync(routes));
    }

    [Theory]
    [InlineData("{PathRegex: '/.*'}", true)]
    [InlineData("{PathPrefix: /admin/, Header: [{Name: x-role, Exact: admin}]}", false)]
    [InlineData("{PathPrefix: /admin/login}", false)]
    public async Task Router_WhoseRefusalComesTooLate_IsNamed(string match, bool warns)
    {
        var refusal = "{Match: {HTTP: {PathPrefix: /admin/}}, Response: {StatusCode: 403}}";

        var error = await ValidateAsync($"Kind: service-router\nName: web\nRoutes: [{{Match: {{HTTP: {match}}}}}, {refusal}]");

        Assert.Equal(warns, error.Contains("Routes[1] restricts /admin/, but the open rule for /.* is tried first"));
    }

    private static string Gateway(string open) => $$"""
        apiVersion: konsul.io/v1alpha1
        kind: RouteFilter
        metadata: {name: office}
        spec: {allowedSources: [10.0.0.0/8]}
        ---
        {{Route("admin", "path: {value: /admin}", Office)}}
        ---
        {{open}}
        """;

    private static string Route(string name, string match, string filter) => $$"""
        apiVersion: gateway.networking.k8s.io/v1
        kind: HTTPRoute
        metadata: {name: {{name}} }
        spec:
          parentRefs: [{name: edge}]
          hostnames: [a.test]
          rules: [{matches: [{ {{match}} }], filters: [{{filter}}], backendRefs: [{name: web, port: 80}]}]
        """;

    private static async Task<string> ValidateAsync(string text)
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.File("a.yaml"), text);
        var run = await CliRun.OfAsync(["validate", folder.File("a.yaml")]);
        Assert.DoesNotContain("skipping", run.Error);
        return run.Out + run.Error;
    }
}
