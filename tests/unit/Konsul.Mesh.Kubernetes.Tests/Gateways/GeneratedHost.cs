using System.Text.Json;

namespace Konsul.Mesh.Kubernetes.Tests.Gateways;

/// <summary>Random Ingresses for one host, and the server block that ingress-nginx 1.15 writes for them.</summary>
internal sealed class GeneratedHost
{
    private static readonly string[] Literals = ["/", "/a", "/a/", "/a/b", "/a/b/", "/ab", "/b", "/b.c", "/A"];

    private static readonly (string Path, string? Target)[] Patterns =
    [
        ("/(.*)", "/$1"), ("/(.*)", null), ("/a(/|$)(.*)", "/$2"), ("/a/(.*)", "/new/$1"), ("/a/?(.*?)", "/x$1$3"), ("/b", "/"),
        (@"/.*\.c$", null), ("/(a|b)/b", "/$1"), ("/ab|/b/", null), ("/ab|/b/(.*)", "/${1}/y"), ("/[^/]+/a", null), ("/a/b", "/a/b"),
    ];

    public GeneratedHost(int number, Random random)
    {
        Name = $"host{number}.test";
        var usesPatterns = number % 2 == 0;
        var paths = Enumerable.Range(0, random.Next(2, 7)).Select(index =>
        {
            var service = $"s{index}";
            if (!usesPatterns || random.Next(2) == 0)
                return new Entry(service, Pick(Literals), Pick(["Prefix", "Prefix", "Exact", "ImplementationSpecific"]), null, false);
            var (path, target) = Pick(Patterns);
            return new Entry(service, path, Pick(["Prefix", "ImplementationSpecific"]), target, target is null);
        });

        // nginx refuses a configuration in which two paths make the same location.
        Entries = [.. paths.DistinctBy(entry => (entry.Path.TrimEnd('/'), entry.Type == "Exact"))];

        T Pick<T>(T[] choices) => choices[random.Next(choices.Length)];
    }

    public string Name { get; }

    /// <summary>Each is in an Ingress of its own, the oldest first. They alternate between two namespaces.</summary>
    public List<Entry> Entries { get; }

    public IEnumerable<string> Ingresses() => Entries.Select((entry, index) => JsonSerializer.Serialize(new
    {
        apiVersion = "networking.k8s.io/v1",
        kind = "Ingress",
        metadata = new
        {
            name = $"{Name}-{index}",
            @namespace = index % 2 == 0 ? "prod" : "team",
            creationTimestamp = $"2026-01-01T00:00:0{index}Z",
            annotations = new Dictionary<string, string>
            {
                ["nginx.ingress.kubernetes.io/rewrite-target"] = entry.Target ?? "",
                ["nginx.ingress.kubernetes.io/use-regex"] = entry.UsesRegex ? "true" : "false",
            },
        },
        spec = new { rules = new[] { new { host = Name, http = new { paths = new[] { entry.ToPath() } } } } },
    }));

    /// <param name="echo">The address of a server that responds with X-Service and the target.</param>
    public string ServerBlock(string listen, string echo)
    {
        var isRegex = Entries.Exists(entry => entry.UsesRegex || entry.Rewrites);
        var blocks =
            from location in Entries.SelectMany(LocationsOf)
                .OrderByDescending(l => l.Path.Length).ThenByDescending(l => l.Path, StringComparer.Ordinal)
            let header = isRegex ? $"~* \"^{location.Path}\"" : $"{(location.IsExact ? "=" : "")} \"{location.Path}\""
            let target = location.Entry.Target?.Replace("${1}", "$1")
            let rewrite = location.Entry.Rewrites ? $"rewrite \"(?i){location.Path}\" \"{target}\" break;" : ""
            select $"location {header} {{ {rewrite} proxy_set_header X-Service {location.Entry.Service}; proxy_pass http://{echo}; }}";
        return $"server {{ listen {listen}; server_name {Name}; {string.Join('\n', blocks)} }}";
    }

    private IEnumerable<(string Path, bool IsExact, Entry Entry)> LocationsOf(Entry entry)
    {
        if (entry.Path == "/" || entry.Type == "Exact" || entry.Rewrites || entry.UsesRegex)
            return [(entry.Path, entry.Type == "Exact", entry)];

        var directory = (entry.Path.EndsWith('/') ? entry.Path : entry.Path + "/", false, entry);
        var hasExact = Entries.Exists(other => other.Type == "Exact" && other.Path == entry.Path);
        return hasExact ? [directory] : [directory, (entry.Path, true, entry)];
    }

    public sealed record Entry(string Service, string Path, string Type, string? Target, bool UsesRegex)
    {
        public bool Rewrites => Target is not null && Target != Path;

        public object ToPath() =>
            new { path = Path, pathType = Type, backend = new { service = new { name = Service, port = new { number = 80 } } } };
    }
}
