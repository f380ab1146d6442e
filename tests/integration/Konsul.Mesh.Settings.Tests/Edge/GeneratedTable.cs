namespace Konsul.Mesh.Settings.Tests.Edge;

/// <summary>A random route table, with a model of the files that its rules give to plainly spelled requests.</summary>
internal sealed class GeneratedTable
{
    private const string ToApp = "Splits: [{Service: app, Weight: 100}]";
    private static readonly string[] Words = ["app", "admin", "static"];

    private static readonly string[] Exclusions =
    [
        $"{ToApp}, Edge.AllowedSources: [10.0.0.0/8]", "Route.Response.StatusCode: 403", "Route.Redirect.Path: /login",
        $"{ToApp}, Route.Fault: {{AbortPercent: 100, AbortStatus: 403}}", "Splits: [{Service: plain, Weight: 100}]",
    ];

    private static readonly string[] Separators =
    [
        "", "//", "///", "%2F", "%2f", "%5C", "/%2F", "%252F", ";a/", "/;a/", "%3Ba/", "/./", "./", "/.%2F", "../", "/../", "/..;/",
        "..%2F", "/..%2F", "/..%2F", "/..%2F..%2F", "/%2e%2e%2f", "/..%5C", "//..%2F", "/a%5Cb/..%2F..%2F", "/a;%2F..%2F..%2F",
        "/a%2Fb/../",
    ];

    private readonly Rule[] _rules;

    public GeneratedTable(Random random)
    {
        var prefixes = Enumerable.Range(0, random.Next(1, 6)).Select(_ => Folder(random, random.Next(3)));
        _rules = [.. prefixes.Distinct().OrderByDescending(prefix => prefix.Length).Select(prefix => Draw(random, prefix))];
    }

    /// <summary>A path made of whole words, in which a file could be.</summary>
    public static bool IsFile(string path) => path.StartsWith('/') && path[1..].Split('/') is [.. var folders, "f"]
        && folders.All(Words.Contains);

    public static string PlainPath(Random random) => Folder(random, random.Next(4)) + "f";

    /// <summary>Starts below one of the rules, and has odd separators.</summary>
    public string Spelling(Random random)
    {
        var path = _rules[random.Next(_rules.Length)].Prefix + PlainPath(random)[1..];
        var segments = path.Split('/').Skip(1);
        var spelled = string.Concat(segments.Select(segment => (random.Next(3) == 0 ? Any(random, Separators) : "/") + segment));
        return spelled.StartsWith('/') ? spelled : $"/{spelled}";
    }

    /// <returns>The file that a plain request gets, or null if the rules keep the request from the app.</returns>
    public string? FileOf(string plainPath) =>
        _rules.FirstOrDefault(rule => plainPath.StartsWith(rule.Matched, StringComparison.Ordinal)) is { Exclusion: null } open
            ? (open.Target ?? open.Prefix) + plainPath[open.Prefix.Length..]
            : null;

    /// <summary>Whether any plain request gets the file. Only the inverse of a rule can.</summary>
    public bool Exposes(string file) => _rules.Any(rule =>
        file.StartsWith(rule.Target ?? rule.Prefix, StringComparison.Ordinal)
        && FileOf(rule.Prefix + file[(rule.Target ?? rule.Prefix).Length..]) == file);

    public override string ToString() =>
        $"[{string.Join(", ", _rules.Select((rule, index) => $"{{Precedence: {_rules.Length - index}, {rule}}}"))}]";

    private static Rule Draw(Random random, string prefix) => new(
        prefix,
        Matched: prefix.Length > 1 && random.Next(3) == 0 ? prefix[..^1] : prefix,
        IsRegex: random.Next(3) == 0,
        Exclusion: random.Next(5) < 2 ? Any(random, Exclusions) : null,
        Target: random.Next(2) == 0 ? Folder(random, random.Next(3)) : null);

    private static string Folder(Random random, int depth) =>
        "/" + string.Concat(Enumerable.Range(0, depth).Select(_ => Any(random, Words) + "/"));

    private static string Any(Random random, string[] choices) => choices[random.Next(choices.Length)];

    /// <param name="Matched">The prefix, perhaps without its last slash.</param>
    /// <param name="Target">What replaces it; null for no rewrite.</param>
    private sealed record Rule(string Prefix, string Matched, bool IsRegex, string? Exclusion, string? Target)
    {
        public override string ToString()
        {
            var match = IsRegex ? $"Route.Match.HTTP.PathRegex: '{Matched}.*'" : $"Route.Match.HTTP.PathPrefix: '{Matched}'";
            var pattern = Target == "/" ? $"{Matched}(.*)" : $"{Matched}/?(.*)";
            var rewrite = (Target, IsRegex) switch
            {
                (null, _) => "",
                (_, true) => $", Route.Destination.RegexRewrite: {{Pattern: '{pattern}', Substitution: '{Target}$1'}}",
                _ => $", Route.Destination.PrefixRewrite: '{Target}'",
            };
            return $"{match}, {Exclusion ?? ToApp + rewrite}";
        }
    }
}
