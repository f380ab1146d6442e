using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>Derives the locations that ingress-nginx writes for the paths of one host.</summary>
/// <remarks>
/// Ordinarily an exact location wins, and then the longest prefix. But if one path of the host needs a regex, all become regexes, whichever
/// Ingress they are in and whatever their type. They are then tried from the longest text to the shortest, and in reverse alphabetical
/// order among those of one length.
/// </remarks>
internal static class NginxLocations
{
    /// <param name="paths">Those of the oldest Ingress first.</param>
    /// <returns>In the order in which they are tried, apart from the exact ones.</returns>
    public static List<NginxLocation> Of(IReadOnlyList<IngressPath> paths, IngressReport report)
    {
        var exactPaths = paths.Where(path => path.IsExact).Select(path => path.Path).ToHashSet();
        var written = paths.Select(path => LocationOf(path, exactPaths));
        var usesRegex = paths.Any(path => path.NeedsRegex);
        var locations = (usesRegex ? written.SelectMany(AsRegexes) : written)
            .DistinctBy(location => (location.Kind == LocationKind.Exact, location.Path))
            .OrderByDescending(location => location.Path.Length).ThenByDescending(location => location.Path, StringComparer.Ordinal)
            .ToList();
        foreach (var lost in paths.Except(locations.Select(location => location.Source)))
            report.Warn($"{lost.Ingress}", $"the path {DisplayText.Of(lost.Path)} is left out, because an earlier rule has the same");

        locations = usesRegex ? WithoutRedundant(locations) : [.. AddingSlashes(locations), .. locations];
        return WithAppRoot(locations);
    }

    private static NginxLocation LocationOf(IngressPath path, HashSet<string> exactPaths) => path switch
    {
        { IsExact: true } => new(LocationKind.Exact, path.Path, path),
        { NeedsRegex: true } or { Path: [.., '/'] } => new(LocationKind.Prefix, path.Path, path),
        _ => new(exactPaths.Contains(path.Path) ? LocationKind.Prefix : LocationKind.Subtree, $"{path.Path}/", path),
    };

    private static IEnumerable<NginxLocation> AsRegexes(NginxLocation location)
    {
        yield return location with { Kind = LocationKind.Regex };
        if (location.Kind == LocationKind.Subtree)
            yield return location with { Kind = LocationKind.Regex, Path = location.Path[..^1] };
    }

    /// <summary>The regex /a/ adds nothing if /a of the same path follows it at once.</summary>
    private static List<NginxLocation> WithoutRedundant(List<NginxLocation> regexes) =>
        [.. regexes.Where((location, index) => location.Source != regexes.ElementAtOrDefault(index + 1)?.Source)];

    /// <summary>nginx redirects /a to its location /a/, unless /a has a location of its own.</summary>
    private static IEnumerable<NginxLocation> AddingSlashes(List<NginxLocation> locations) =>
        from location in locations.Where(location => location.Path is [_, .., '/']).DistinctBy(location => location.Path)
        let bare = location.Path[..^1]
        where !locations.Exists(other => other.Path == (other.Kind == LocationKind.Subtree ? location.Path : bare))
        select new NginxLocation(LocationKind.Exact, bare, location.Source) { Redirect = (301, LocationPatterns.Escape(location.Path)) };

    private static List<NginxLocation> WithAppRoot(List<NginxLocation> locations)
    {
        if (locations.Select(location => location.Source).FirstOrDefault(path => path.Ingress.AppRoot is not null) is not { } source)
            return locations;

        var target = source.Ingress.AppRoot!;
        if (target[0] != '/' || target.AsSpan().ContainsAny("?#$ "))
        {
            source.Ingress.Annotations.Skip("app-root", "a Gateway redirects only to a path without a query, a fragment or a variable");
            return locations;
        }

        var root = new NginxLocation(LocationKind.Exact, "/", source) { Redirect = (302, target) };
        return [root, .. locations.Where(location => location is not { Kind: LocationKind.Exact, Path: "/" })];
    }
}
