using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Routing;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Model.Tests.Text;

/// <summary>
/// A folder whose name has an escape is open, apart from one closed folder in it. Models of apps, which share no code with the product, say
/// what a random spelling leads to. If it is admitted, it must lie in the open folder and outside the closed one for each of them.
/// </summary>
public sealed class SpelledPathPropertyTests
{
    private const int Policies = 150;
    private const int Spellings = 100;

    private static readonly string[] OpenFolders =
    [
        "/api/queues/%2F/", "/api/queues/%2Fstaging/", "/projects/group%2Fproject/", "/@scope%2fname/", "/users/CORP%5Cbob/", "/a%3Bb/",
        "/sale/50%25/", "/cars;v=1/", "/public/",
    ];

    /// <summary>Each row has the spellings of one name.</summary>
    private static readonly string[][] ClosedNames = [["admin", "%61dmin"], ["@ops", "%40ops"], ["caf%C3%A9", "caf%c3%a9"]];

    private static readonly string[] Separators =
    [
        "//", "%2F", "%2f", "%5C", "/%2F", "%252F", ";a/", "/;a/", "%3Ba/", "/./", "/.%2F", "/../", "..%2F", "/..%2F", "%2F..%2F",
        "/..%2F..%2F", "/%2e%2e%2f", "/..%5C", "/a%5Cb/..%2F..%2F", "/a;%2F..%2F..%2F", "/a%2Fb/../", "/..%3Ba/",
    ];

    private static readonly Dictionary<string, Func<string, string>> Apps = new()
    {
        ["splits, then decodes"] = path => string.Join('\n', path.Split('/').Select(Uri.UnescapeDataString)),
        ["merges, splits, then decodes"] = path => string.Join('\n', Resolve(path).Split('/').Select(Uri.UnescapeDataString)),
        ["decodes"] = path => Resolve(Uri.UnescapeDataString(path)),
        ["decodes, with backslashes"] = path => Resolve(Uri.UnescapeDataString(path).Replace('\\', '/')),
        ["drops parameters, then decodes"] = path => Resolve(Uri.UnescapeDataString(WithoutParameters(path))),
    };

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Intention_LetsNoSpellingPastADeny_OrOutOfAnAllow(int seed) => AssertHolds(seed, (closed, open) =>
    {
        var permissions = new PathPermissions($"deny {Describe(closed)}", $"allow {Describe(open)}");
        return path => permissions.Allow(path);
    });

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public void Routes_LetNoSpellingPastARefusal_OrOutOfTheirRule(int seed) => AssertHolds(seed, (closed, open) =>
    {
        // A plain path follows the routes as they are written, so a route for %40ops leaves @ops open.
        closed = closed with { PathPrefix = closed.PathPrefix.Replace("%40", "@"), PathRegex = closed.PathRegex.Replace("%40", "@") };
        var refuses = new PathRule(new RouteRule { Match = closed });
        var forwards = new PathRule(new RouteRule { Match = open, Shares = [new RouteShare("app", RouteShare.Whole)] });
        var guard = new PathGuard([refuses, forwards, new PathRule(new RouteRule())]);
        return path =>
        {
            var request = new ChainHttpRequest("GET", path, []) { IsNormalized = true };
            var isMatched = !refuses.Matcher.Matches(request) && forwards.Matcher.Matches(request);
            return isMatched && guard.Admit(request, forwards, isFromOutside: true) is not null;
        };
    });

    /// <summary>The client also respells the folder. One with a parameter is left out: a deny does not name the path without it.</summary>
    [Theory]
    [InlineData(5)]
    [InlineData(6)]
    public void Deny_BeforeAnAllowOfEverything_CatchesEverySpelling(int seed)
    {
        var random = new Random(seed);
        for (var i = 0; i < Policies; i++)
        {
            var folder = Any(random, [.. OpenFolders.Where(open => !open.Contains(';'))]);
            var names = Any(random, ClosedNames);
            var closed = $"{folder}{Any(random, names)}/";
            var deny = $"deny {Describe(MatchBelow(closed, asRegex: random.Next(2) == 0))}";
            var permissions = new PathPermissions(deny, "allow prefix /");
            var respelled = Any(random, [folder, $"/{folder}", $"/x/..%2F{folder[1..]}", folder.Replace("%2F", "/")]);

            foreach (var path in RandomPaths(random, respelled, names).Where(path => permissions.Allow(path)))
            {
                foreach (var (app, read) in Apps)
                {
                    var isClosed = read(path).StartsWith(read(closed), StringComparison.Ordinal);
                    Assert.False(isClosed, $"{path} gets past {deny} for an app that {app}");
                }
            }
        }
    }

    /// <param name="compile">From the matches of the closed and the open folder, makes the test of whether a path is admitted.</param>
    private static void AssertHolds(int seed, Func<ServiceRouteHttpMatch, ServiceRouteHttpMatch, Func<string, bool>> compile)
    {
        var random = new Random(seed);
        var admitted = 0;
        for (var i = 0; i < Policies; i++)
        {
            var open = Any(random, OpenFolders);
            var names = Any(random, ClosedNames);
            var closed = $"{open}{Any(random, names)}/";
            var closedMatch = MatchBelow(closed, asRegex: random.Next(2) == 0);
            var openMatch = MatchBelow(open, asRegex: random.Next(2) == 0 && !open.Contains(';'));
            var admits = compile(closedMatch, openMatch);
            var policy = $"closed {Describe(closedMatch)}, open {Describe(openMatch)}";

            Assert.True(admits($"{open}jobs"), policy);
            Assert.True(admits($"{open}mail%2Fout%20box"), policy);
            foreach (var path in RandomPaths(random, open, names).Where(admits))
            {
                admitted++;
                foreach (var (app, read) in Apps)
                {
                    var isOpen = read(path).StartsWith(read(open), StringComparison.Ordinal);
                    var isClosed = read(path).StartsWith(read(closed), StringComparison.Ordinal);
                    Assert.True(isOpen && !isClosed, $"{path} gets past {policy} for an app that {app}");
                }
            }
        }

        Assert.True(admitted > Policies * Spellings / 10, $"only {admitted} spellings were admitted");
    }

    /// <summary>Normalized paths that start in the open folder, and have odd separators.</summary>
    private static IEnumerable<string> RandomPaths(Random random, string open, string[] closedNames)
    {
        string[] words = [.. closedNames, "jobs", open.Split('/')[^2]];
        for (var i = 0; i < Spellings; i++)
        {
            var segments = Enumerable.Range(0, random.Next(1, 4)).Select(_ => Any(random, words)).Append("f");
            var rest = string.Concat(segments.Select(segment => (random.Next(2) == 0 ? Any(random, Separators) : "/") + segment));
            var normalized = PathNormalizer.Default.Normalize(open.TrimEnd('/') + rest);
            if (normalized.Error is null)
            {
                yield return normalized.Path;
            }
        }
    }

    private static ServiceRouteHttpMatch MatchBelow(string folder, bool asRegex) =>
        asRegex ? new() { PathRegex = $"{folder}.*" } : new() { PathPrefix = folder };

    private static string Describe(ServiceRouteHttpMatch match) =>
        match.PathRegex.Length > 0 ? $"regex {match.PathRegex}" : $"prefix {match.PathPrefix}";

    private static string WithoutParameters(string path) => string.Join('/', path.Split('/').Select(segment => segment.Split(';')[0]));

    /// <summary>Merges slashes and removes dot segments. The result ends with a slash.</summary>
    private static string Resolve(string path)
    {
        var kept = new Stack<string>();
        foreach (var segment in path.Split('/').Where(segment => segment is not ("" or ".")))
        {
            if (segment == "..")
            {
                kept.TryPop(out _);
            }
            else
            {
                kept.Push(segment);
            }
        }

        return "/" + string.Concat(kept.Reverse().Select(segment => $"{segment}/"));
    }

    private static T Any<T>(Random random, T[] choices) => choices[random.Next(choices.Length)];
}
