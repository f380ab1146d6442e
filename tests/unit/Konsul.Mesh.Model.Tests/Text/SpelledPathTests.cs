using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Tests.Text;

/// <summary>Rules that spell an escape or a parameter themselves, in the notation of <see cref="PathPermissions"/>.</summary>
public sealed class SpelledPathTests
{
    private const string DefaultVhost = "allow prefix /api/queues/%2F/";
    private const string AllowAll = "allow prefix /";

    private static readonly string[] Pieces =
        ["%2F", "%2f", "%5C", "%3B", "%25", "%252F", "%20", "%C3%A9", "%40", ";v=1", "/", "/", "a", "b"];

    [Theory]
    [InlineData(DefaultVhost, "/api/queues/%2F/jobs")]
    [InlineData(DefaultVhost, "/api/queues/%2f/jobs/get")]
    [InlineData(DefaultVhost, "/api/queues/%2F/")]
    [InlineData(DefaultVhost, "/api/queues/%2F/mail%2Fout%20box")]
    [InlineData("allow regex /rabbitmq/api/[^/]+/%2F/.*", "/rabbitmq/api/exchanges/%2F/logs")]
    [InlineData("allow regex /-/package/@[a-z]+%2F[a-z-]+/dist-tags", "/-/package/@team%2fclient-core/dist-tags")]
    [InlineData("allow prefix /api/queues/%2f", "/api/queues/%2F/jobs")]
    [InlineData("allow prefix /api/queues/%2Fstaging/", "/api/queues/%2Fstaging/a%2Fb")]
    [InlineData("allow exact /api/exchanges/%2F/logs/publish", "/api/exchanges/%2f/logs/publish")]
    [InlineData("allow regex /api/queues/%2F/[^/]+", "/api/queues/%2F/jobs")]
    [InlineData("allow regex /api/queues/(%2F|prod)/.*", "/api/queues/%2f/a%2Fb")]
    [InlineData("allow regex /api/queues/%2[Ff]/.*", "/api/queues/%2f/jobs")]
    [InlineData("allow prefix /api/v4/projects/group%2Fproject/", "/api/v4/projects/group%2Fproject/repository/files/src%2F.gitignore")]
    [InlineData("allow regex /api/v4/projects/[^/]+%2F[^/]+/issues", "/api/v4/projects/group%2Fproject/issues")]
    [InlineData("allow regex /@test%2F[a-z]+", "/@test%2ffoo")]
    [InlineData("allow prefix /v2/", "/v2/team/app/blobs/sha256%3A0a1b")]
    [InlineData("allow regex /db%2Fa/_design%2F[a-z]+", "/db%2Fa/_design%2Fviews")]
    [InlineData("allow regex /%3Clogs-%7Bnow%2Fd%7D%3E/_(search|count)", "/%3Clogs-%7Bnow%2Fd%7D%3E/_search")]
    [InlineData("allow prefix /<logs-{now%2Fd}>/", "/%3Clogs-%7Bnow%2Fd%7D%3E/_search")]
    [InlineData("allow regex /repositories/git%40[a-z.]+%3Aorg%2F[a-z.]+/apps", "/repositories/git%40example.com%3Aorg%2Fdash.git/apps")]
    [InlineData("allow prefix /r/https%253A%252F%252F", "/r/https%253A%252F%252Fexample.com%252Fa")]
    [InlineData("allow prefix /fetch/https%3A%2F%2F", "/fetch/https%3A%2F%2Fexample.com%2Fa")]
    [InlineData("allow prefix /fetch/https://", "/fetch/https://example.com/a")]
    [InlineData("allow prefix /cars;color=red/", "/cars;color=red/doors;side=left")]
    [InlineData("allow exact /cars;color=red", "/cars;color=red")]
    [InlineData("allow exact /a%3Bb", "/a%3bb")]
    [InlineData("allow regex /a%3Bb/[0-9]+", "/a%3Bb/1")]
    [InlineData("allow regex /users/CORP%5C[a-z]+", "/users/CORP%5Cbob")]
    [InlineData("allow regex /sale/50%25/.*", "/sale/50%25/shoes")]
    [InlineData("allow regex /my%20files/.*", "/my%20files/a")]
    [InlineData("allow regex /caf%C3%A9/.*", "/caf%c3%a9/menu")]
    [InlineData("allow regex /%7Ebob/.*", "/%7Ebob/a")]
    public void Allow_TakesWhatItSpells(string rule, string target) => Assert.True(IsAllowed(target, rule));

    [Theory]
    [InlineData(DefaultVhost, "/api/queues/jobs")]
    [InlineData(DefaultVhost, "/api/queues///jobs")]
    [InlineData(DefaultVhost, "/api/queues/prod/jobs")]
    [InlineData(DefaultVhost, "/api/queues/%252F/jobs")]
    [InlineData(DefaultVhost, "/api/queues/%2F/../prod/jobs")]
    [InlineData(DefaultVhost, "/api/queues/%2F/..%2Fprod%2Fjobs")]
    [InlineData(DefaultVhost, "/api/queues/%2F/..%2F..%2Fusers")]
    [InlineData("allow prefix /public/", "/public/..%2Fadmin")]
    [InlineData("allow prefix /public/", "/public%2F..%2Fadmin")]
    [InlineData("allow prefix /public%2F", "/public%2F..%2Fadmin")]
    [InlineData(DefaultVhost, "/api/queues/%2F/%2e%2e%5Cqueues%5Cprod")]
    [InlineData(DefaultVhost, "/api/queues/%2F/..%3Bx/users")]
    [InlineData("allow prefix /a/b;v=1/", "/a/b;v=1/..%2Fb%2Fx")]
    [InlineData("allow prefix /a/b%5Cc/", "/a/b%5Cc/..%2F..%2Fadmin")]
    [InlineData("allow prefix /a;v=1", "/a;v=1%2F..%2Fadmin")]
    [InlineData("allow prefix /cars;color=red/", "/cars/doors")]
    [InlineData("allow prefix /%2F", "/%2Fadmin")]
    [InlineData("allow prefix //", "//admin")]
    [InlineData("allow prefix /;a", "/;a/admin")]
    [InlineData("allow regex /%2F.*", "/%2Fadmin")]
    [InlineData("allow regex /api/queues/%2F/[^/]+", "/api/queues/%2F/jobs%2Fcontents")]
    [InlineData("allow regex /api/queues/%2F/.*", "/api/queues/%2F/..%2F..%2Fusers")]
    [InlineData("allow regex /q/%2F/.*|/q/[^/]+", "/q/prod%2Fjobs")]
    [InlineData("allow regex /q/%2F/.*|/q/[A-Za-z0-9%]+", "/q/prod%2Fjobs")]
    [InlineData("allow regex /projects/[^/]+/issues", "/projects/1%2Fsecrets/issues")]
    [InlineData(@"allow regex /a%2Fb/.*\.css", "/a%2Fb/secret;.css")]
    [InlineData(@"allow regex .*\.css(;.*)?", "/a.css;x/admin")]
    [InlineData("allow regex /%40team/.*", "/@team/a")]
    public void Allow_TakesNothingBeyondIt(string rule, string target) => Assert.False(IsAllowed(target, rule));

    [Theory]
    [InlineData("deny prefix /api/queues/%2F/", "/api/queues/%2f/jobs", false)]
    [InlineData("deny prefix /api/queues/%2F/", "//api/queues/%2F/jobs", false)]
    [InlineData("deny prefix /api/queues/%2F/", "/api/queues/prod/jobs", true)]
    [InlineData("deny regex /api/queues/%2F/.*", "//api/queues/%2F/jobs", false)]
    [InlineData("deny regex /api/queues/%2F/.*", "/api;x/queues/%2f/jobs", false)]
    [InlineData("deny regex /api/queues/%2F/.*", "/api/queues/prod/jobs", true)]
    [InlineData("deny regex /projects/[^/]+/secrets", "//projects/group%2Fproject/secrets", false)]
    [InlineData("deny regex /caf%C3%A9/.*", "//caf%C3%A9/menu", false)]
    [InlineData("deny regex /%40team%2F.*", "/@team%2fapp", false)]
    [InlineData("deny regex /q/%2F/@ops/.*", "/q/%2F/%40ops/a", false)]
    [InlineData("deny prefix /admin/secret", "/admin%2fsecret", false)]
    [InlineData("deny regex /%7Ebob/.*", "/%7Ebob/a", false)]
    [InlineData("deny regex /projects/group%2Fproject/.*", "/projects/group/project/a", false)]
    [InlineData("deny regex /a%2Fb/(admin|ops)/.*", "/a%2Fb/x/..%2Fops/a", false)]
    [InlineData("deny regex /a%2Fb/(admin|ops)/.*", "/a/b/jobs/a", true)]
    [InlineData("deny regex /files/%2F.*", "/files/a", true)]
    [InlineData("deny regex .*%2F.*", "/a/b", true)]
    [InlineData("deny regex .*%25.*", "/a%20b", true)]
    [InlineData("deny regex .*%2E%2E.*", "/a..b", true)]
    [InlineData(@"deny regex /a[%40]|/\Q%40\E|/b%40?", "/a@", true)]
    [InlineData("deny regex /a%2Ab", "/a*b", false)]
    [InlineData("deny regex /a%2Ab", "/aab", true)]
    public void Deny_HoldsForEverySpellingOfItsPath(string rule, string target, bool isAllowed) =>
        Assert.Equal(isAllowed, IsAllowed(target, rule, AllowAll));

    [Theory]
    [InlineData("/api/queues/%2F/jobs", true, DefaultVhost, "deny prefix /api/")]
    [InlineData("/api/queues/%2F/jobs", true, "deny prefix /api/queues/prod/", DefaultVhost)]
    [InlineData("/api/queues/%2F/prod/jobs", false, "deny prefix /api/queues/prod/", DefaultVhost)]
    [InlineData("/api/queues/%2F/prod/jobs", false, DefaultVhost, "deny prefix /api/queues/prod/")]
    [InlineData("/api/queues/%2F/pay%2Fget", false, "deny regex /api/queues/%2F/pay/.*", DefaultVhost)]
    [InlineData("/a;v=1/admin;x/users", false, "deny prefix /a;v=1/admin/", "allow prefix /a;v=1/")]
    [InlineData("/a;v=1//admin/users", false, "deny prefix /a;v=1/admin/", "allow prefix /a;v=1/")]
    [InlineData("/internal;x", false, "deny exact /internal", "allow prefix /internal;")]
    public void Allow_BesideADeny_DoesNotGetPastIt(string target, bool isAllowed, string first, string second) =>
        Assert.Equal(isAllowed, IsAllowed(target, first, second));

    [Fact]
    public void Allow_OfAnyRandomSpelling_TakesAPlainNameBelowItAndNoClimb()
    {
        var random = new Random(105);
        for (var i = 0; i < 500; i++)
        {
            var pieces = Enumerable.Range(0, random.Next(1, 4)).Select(_ => Pieces[random.Next(Pieces.Length)]);
            var prefix = $"/app/{string.Concat(pieces)}/";
            var rule = $"allow prefix {prefix}";

            Assert.True(IsAllowed($"{prefix}name", rule), prefix);
            Assert.False(IsAllowed($"{prefix}..%2F..%2F..%2Fadmin", rule), prefix);
        }
    }

    [Fact]
    public void Allow_BesideADenyForOneMethod_TakesTheOtherMethods()
    {
        const string Path = "/api/queues/%2F/jobs";
        var permissions = new PathPermissions("deny regex /api/queues/[^/]+ DELETE", DefaultVhost);

        Assert.True(permissions.Allow(Path, "GET"));
        Assert.False(permissions.Allow(Path, "DELETE"));
        Assert.Null(new PathPermissions(DefaultVhost, "deny regex /api/queues/[^/]+ DELETE").Predict(new PartialRequest("", Path)));
    }

    [Fact]
    public void Prediction_ForAPathWhoseParametersWereRedacted_DependsOnThem() =>
        Assert.Null(new PathPermissions("allow prefix /cart;jsessionid=").Predict(new PartialRequest("GET", "/cart;")));

    [Theory]
    [InlineData("/api/queues/%2F/jobs", true)]
    [InlineData("//api/queues/%2f/jobs", true)]
    [InlineData("/api/queues/prod/jobs", false)]
    [InlineData("/api/queues/prod/a%2Fb", false)]
    public void RateLimit_CountsWhatItSpells(string target, bool isCounted)
    {
        var request = new ChainHttpRequest("GET", target, []);

        Assert.Equal(isCounted, new RouteMatcher(new() { PathPrefix = "/api/queues/%2F/" }).MatchesAnyReading(request));
        Assert.Equal(isCounted, new RouteMatcher(new() { PathRegex = "/api/queues/%2F/.*" }).MatchesAnyReading(request));
    }

    [Fact]
    public void RegexRewrite_AppliesToEverySpellingThatItsRouteMatches() =>
        Assert.Equal("/home/a", new RegexRewriter("/%7Ebob%2F(.*)", "/home/$1").Apply("/~bob%2fa"));

    [Fact]
    public void Estimate_CoversEachDerivedPattern()
    {
        Assert.Equal(NfaRegex.Of("/a/.*").Bytes, PathPatterns.EstimateBytes("/a/.*"));
        Assert.Equal(NfaRegex.Of("/%2[Ff]").Bytes, PathPatterns.EstimateBytes("/%2F"));
        Assert.Equal(NfaRegex.Of("/%40").Bytes + NfaRegex.Of("/(?:%40|@)").Bytes, PathPatterns.EstimateBytes("/%40"));
        Assert.Equal(0, PathPatterns.EstimateBytes("/%40("));
    }

    private static bool IsAllowed(string target, params string[] rules) => new PathPermissions(rules).Allow(target);
}
