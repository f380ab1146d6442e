using Konsul.Mesh.Settings.Tests.Harness;

namespace Konsul.Mesh.Settings.Tests.Edge;

/// <summary>Examples of paths that a gateway must refuse or forward. <see cref="PathDifferentialTests"/> generates more.</summary>
public sealed class PathAccessTests(Apps apps) : EdgeMesh(apps)
{
    private const string Restricted = $"{ToPlain}, Edge.AllowedSources: [10.0.0.0/8]";

    [Theory]
    [InlineData("/public/..%2Fadmin/a", null)]
    [InlineData("/public/%2e%2e%2fadmin/a", null)]
    [InlineData("/public/..%5Cadmin/a", null)]
    [InlineData("/public/x%5Cy/..%2F..%2Fadmin/a", null)]
    [InlineData("/public/a%2F..%2Fb", "/public/a%2F..%2Fb")]
    [InlineData("/public//a;jsessionid=1", "/public//a;jsessionid=1")]
    public Task OnlyOnePrefixIsRouted(string target, string? received) =>
        AssertAsync(target, received, Prefix("/public/", ToPlain));

    [Theory]
    [InlineData("/public/..%2Fadmin/a")]
    [InlineData("/public/..%2F")]
    public Task TheRestGoesToAnotherBackend(string target) => AssertAsync(target, null, Prefix("/public/", ToPlain), Prefix("/", ToApi));

    [Theory]
    [InlineData("Route.Response.StatusCode: 403")]
    [InlineData("Route.Redirect.Path: /login")]
    [InlineData($"{ToPlain}, Route.Fault: {{AbortPercent: 100, AbortStatus: 403}}")]
    [InlineData(Restricted)]
    [InlineData(ToApi)]
    [InlineData("Splits: [{Service: api, Weight: 100}, {Service: plain, Weight: 0}]")]
    [InlineData($"{ToPlain}, Route.Destination.RequestHeaders.Remove: [X-User]")]
    [InlineData($"{ToPlain}, Edge.MaxRequestBytes: 10")]
    public async Task EveryKindOfRule_KeepsItsPathsFromTheCatchAll(string action)
    {
        await StartWithAsync(Prefix("/admin/", action), Prefix("/", ToPlain));

        foreach (var target in new[] { "//admin/a", "/admin%2Fa", "/admin;x/a", "//host/admin/a", "/admin%2F..%2Fa" })
        {
            Assert.Equal(400, await StatusAsync(target));
        }

        Assert.False(WasPlainCalled);
    }

    [Theory]
    [InlineData("/app/static/files/..%2Fadmin/a", null)]
    [InlineData("/app//admin/a", null)]
    [InlineData("/appadmin/a", null)]
    [InlineData("/app./admin/a", null)]
    [InlineData("/app../a", null)]
    [InlineData("/app/static/files/a%2Fb%20c?d", "/static/a%2Fb%20c?d")]
    [InlineData("/app/a;b", "/a;b")]
    [InlineData("/apple", "/le")]
    [InlineData("/app/%2Fetc%2Fa", "/%2Fetc%2Fa")]
    [InlineData("/app/static/files/%2F/queue", "/static/%2F/queue")]
    [InlineData("/app///api/a", "/api/a")]
    public Task RewrittenPaths(string target, string? received) => AssertAsync(
        target,
        received,
        Prefix("/app/admin/", $"{Restricted}, Route.Destination.PrefixRewrite: /admin/"),
        Prefix("/app/static/files/", $"{ToPlain}, Route.Destination.PrefixRewrite: /static/"),
        Prefix("/app", $"{ToPlain}, Route.Destination.PrefixRewrite: /"));

    [Theory]
    [InlineData("/api/v4/projects/group%2Fsub%2Fproject/repository/files/src%2F.gitignore/raw?ref=main")]
    [InlineData("/api/v4/projects/group%2Fproject/packages/npm/@scope%2fname")]
    [InlineData("/group/project/-/tree/feature%2Fadmin/caf%C3%A9%20100%25")]
    [InlineData("/api/v1/repositories/git%40example.com%3Aorg%2Fdashboard.git/apps")]
    [InlineData("/cool/https%3A%2F%2Fcloud.test%2Findex.php%2Ffiles%2F1%3Fa%3D1%253B/ws")]
    [InlineData("/_matrix/client/v3/directory/room/%23a%3Ab.test/key%2Fx%2By")]
    public Task EscapedNames_AreForwardedAsWritten(string target) => AssertAsync(
        target, target, Prefix("/admin/", Restricted), Prefix("/v2/", ToApi), Prefix("/api/", ToPlain), Prefix("/", ToPlain));

    [Theory]
    [InlineData("PathRegex: '/files/[a-z0-9%]+'", "/files/a%20b")]
    [InlineData("PathExact: '/a;v=1'", "/a;v=1")]
    [InlineData("PathPrefix: '/a%2Fb/'", "/a%2Fb/c%2Fd")]
    [InlineData("PathPrefix: '/api/queues/%2F/'", "/api/queues/%2F/jobs")]
    [InlineData("PathPrefix: '/cars;color=red/'", "/cars;color=red/doors")]
    [InlineData("PathRegex: '/api/queues/(%2F|prod)/[^/]+'", "/api/queues/%2f/jobs")]
    [InlineData("PathRegex: '/@[a-z]+%2F[a-z]+'", "/@test%2ffoo")]
    public Task RuleThatNamesTheSpelling_TakesIt(string match, string target) =>
        AssertAsync(target, target, $"Route.Match.HTTP: {{{match}}}, {ToPlain}");

    [Theory]
    [InlineData("/api/queues/%2F/jobs", "/api/queues/%2F/jobs")]
    [InlineData("/api/queues/%2F/mail%2Fout", "/api/queues/%2F/mail%2Fout")]
    [InlineData("/api/queues/%2F/..%2F..%2Fusers", null)]
    [InlineData("/api/queues/%2F/pay%2Fget", null)]
    [InlineData("/api/queues/%2F/prod/jobs", null)]
    [InlineData("/a;v=1/admin;x/users", null)]
    public Task RuleThatNamesTheSpelling_OverridesOnlyTheRulesAroundIt(string target, string? received) => AssertAsync(
        target,
        received,
        $"Route.Match.HTTP.PathRegex: '/api/queues/%2F/pay/.*', {Restricted}",
        Prefix("/api/queues/%2F/", ToPlain),
        Prefix("/api/queues/prod/", Restricted),
        Prefix("/api/", Restricted),
        Prefix("/a;v=1/admin/", Restricted),
        Prefix("/a;v=1/", ToPlain));

    [Theory]
    [InlineData("/queues/mail%20out", "/api/queues/%2F/mail%20out")]
    [InlineData("/queues/..%2F..%2Fusers", null)]
    [InlineData("/vhosts/%2F/mail%2Fout", "/default/mail%2Fout")]
    [InlineData("/vhosts/%2F/..%2Fadmin", null)]
    [InlineData("/rabbitmq/api/queues/%2F/jobs", "/api/queues/%2F/jobs")]
    [InlineData("/rabbitmq/api/queues/%2f/mail%2Fout", "/api/queues/%2F/mail%2Fout")]
    [InlineData("/rabbitmq/api/queues/%2F/..%2F..%2Fusers", null)]
    [InlineData("/mq/exchanges/%2f/logs", "/api/exchanges/%2F/logs")]
    [InlineData("/css/a%2Fb/site", "/static/site.css")]
    [InlineData("/css/a%2Fb/secret;", null)]
    [InlineData("/vhost-jobs", "/api/queues/%2F-jobs")]
    [InlineData("/vhost../users", null)]
    public Task Rewrite_FromOrToAnEscapedSlash(string target, string? received) => AssertAsync(
        target,
        received,
        Prefix("/queues/", $"{ToPlain}, Route.Destination.PrefixRewrite: '/api/queues/%2F/'"),
        Prefix("/vhosts/%2F/", $"{ToPlain}, Route.Destination.PrefixRewrite: /default/"),
        Prefix("/vhost", $"{ToPlain}, Route.Destination.PrefixRewrite: '/api/queues/%2F'"),
        Prefix("/rabbitmq/api/queues/%2F/", $"{ToPlain}, Route.Destination.PrefixRewrite: '/api/queues/%2F/'"),
        RewrittenRegex("/mq/([a-z]+)/%2F/(.*)", "/api/$1/%2F/$2"),
        RewrittenRegex("/css/a%2Fb/(.*)", "/static/$1.css"));

    [Theory]
    [InlineData("/app/x/admin/a", "/x/admin/a")]
    [InlineData("/app//api/a", "/api/a")]
    [InlineData("/appadmin/a", null)]
    public Task RegexRewrite_MakesNoHostOfTheFirstSegment(string target, string? received) => AssertAsync(
        target,
        received,
        Prefix("/app/admin/", Restricted),
        Prefix("/app", $"{ToPlain}, Route.Destination.RegexRewrite: {{Pattern: '/app(.*)', Substitution: '/$1'}}"));

    [Fact]
    public Task PathWithTooManyReadings_IsRefused() =>
        AssertAsync("/a/b;c%2Fd/e%3Bf/g%5Ch//i%2F.%2Fj", null, Prefix("/a/admin/", Restricted), Prefix("/a/", ToPlain));

    private static string Prefix(string path, string fields) => $"Route.Match.HTTP.PathPrefix: '{path}', {fields}";

    private static string RewrittenRegex(string pattern, string substitution) => $"Route.Match.HTTP.PathRegex: '{pattern}', {ToPlain}, "
        + $"Route.Destination.RegexRewrite: {{Pattern: '{pattern}', Substitution: '{substitution}'}}";

    private Task StartWithAsync(params string[] rules)
    {
        var ordered = rules.Select((rule, index) => $"{{Precedence: {rules.Length - index}, {rule}}}");
        return StartAsync(Route($"Rules: [{string.Join(", ", ordered)}], {Plain}"));
    }

    /// <param name="received">Null if the gateway must refuse the request.</param>
    private async Task AssertAsync(string target, string? received, params string[] rules)
    {
        await StartWithAsync(rules);

        Assert.Equal(received is null ? 400 : 200, await StatusAsync(target));
        Assert.Equal(received, WasPlainCalled ? (await NextAtPlainAsync()).Target : null);
    }
}
