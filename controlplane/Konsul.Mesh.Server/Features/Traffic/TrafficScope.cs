using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The traffic that one request asks for and may see: the services that it names, or else its namespace.</summary>
internal sealed class TrafficScope
{
    private readonly ApiContext _context;
    private readonly StateView _view;

    /// <summary>Every service of the catalog; null if the request names some.</summary>
    private readonly Dictionary<string, CatalogService>? _catalog;
    private readonly Dictionary<string, bool> _readable = new() { [""] = false };
    private readonly List<string> _named;

    /// <param name="catalog">Gives <see cref="CatalogService.All"/>.</param>
    /// <param name="view">For the imports, and for aliases: pods call under their identity, whichever Service selects them.</param>
    /// <param name="either">The parameter that names a service at either end.</param>
    public TrafficScope(ApiContext context, Func<Dictionary<string, CatalogService>> catalog, StateView view, string either = "service")
    {
        (_context, _view) = (context, view);
        Service = TrafficQuery.Service(context, either);
        From = TrafficQuery.Service(context, "from") is { } from ? new ServiceAliases(view).Resolve(from, context.Sees) : null;
        To = TrafficQuery.Service(context, "to");
        _named = [.. new[] { Service, From, To }.OfType<string>()];
        _catalog = _named.Count == 0 ? catalog() : null;
    }

    public string? Service { get; }

    public string? From { get; }

    public string? To { get; }

    /// <summary>The services that the request names; null if it is about whole namespaces.</summary>
    public IReadOnlyList<string>? Named => _named.Count > 0 ? _named : null;

    /// <summary>The registered services to list even if they have no traffic.</summary>
    public IEnumerable<string> Listed => _catalog?.Keys.Where(Lists) ?? (Service is null ? [] : [Service]);

    public bool Lists(string service) => _named.Count > 0 || (IsInNamespace(service) && CanRead(service));

    public CatalogService Describe(string service)
    {
        if (!PeeredName.IsPeered(service))
        {
            var known = _catalog is null ? CatalogService.Find(_view.Catalog, service) : _catalog.GetValueOrDefault(service);
            return known is not null && CanRead(service) ? known : CatalogService.Unknown;
        }

        // As in the catalog, an import is read with the rules for its name.
        var import = _context.Sees.Service(PeeredName.ServiceOf(service)) ? _view.Peerings.Import(service) : null;
        return import is null ? CatalogService.Unknown : CatalogService.Of(import);
    }

    public bool CanRead(string service) =>
        _readable.TryGetValue(service, out var readable) ? readable
        : _readable[service] = !IsOutside(service) && _context.Sees.Service(service);

    /// <summary>An edge is visible if the token may read one of its ends.</summary>
    public bool Includes(string source, string destination) =>
        (_named.Count > 0
            ? (From ?? source) == source && (To ?? destination) == destination
                && (Service is null || Service == source || Service == destination)
            : IsInNamespace(source) || IsInNamespace(destination))
        && (CanRead(destination) || CanRead(source));

    /// <summary>The end of an edge that the request is about.</summary>
    public Reporter ReporterOf(string source, string destination) =>
        (source, destination) == (From, To) || PeeredName.IsPeered(source) || PeeredName.IsPeered(destination)
            ? EdgeReporterOf(source, destination)
        : (_named.Count > 0 ? destination == (To ?? Service) : IsInNamespace(destination)) ? Reporter.Destination
        : Reporter.Source;

    /// <summary>Whose reports make up an edge. An end that belongs to another tenant could claim anything, so it does not count.</summary>
    public Reporter EdgeReporterOf(string source, string destination) =>
        source.Length == 0 || IsOutside(source) || IsOutside(destination) ? Reporter.Both
        : (IsOwn(source), IsOwn(destination)) switch
        {
            (true, false) => Reporter.Source,
            (false, true) => Reporter.Destination,
            _ => Reporter.Both,
        };

    /// <summary>The gaps that could affect the result: those of the services in scope and at the other ends of their edges.</summary>
    public TrafficWindow Window(TrafficSnapshot snapshot)
    {
        var ends = snapshot.Ends(Includes);

        // To a token that may not read it, a service is as unknown as one that does not exist.
        var unknown = _named.FindAll(s => !ends.Contains(s) && Describe(s) == CatalogService.Unknown);
        if (unknown.Count > 0 && snapshot.Ends((source, destination) => CanRead(source) || CanRead(destination)) is var visible
            && unknown.Find(s => !visible.Contains(s)) is { } missing)
        {
            throw TrafficQuery.Unknown(missing);
        }

        ends.UnionWith([.. ends.Concat(_named).SelectMany(snapshot.Aliases.IdentitiesOf)]);
        return snapshot.Window.About(s => ends.Contains(s) || (_named.Count > 0 ? _named.Contains(s) : IsInNamespace(s)))
            .VisibleTo(_context.Sees);
    }

    /// <summary>Whether the token may read the service, and the request is about its namespace.</summary>
    private bool IsOwn(string service) => CanRead(service) && (_named.Count == 0
        ? IsInNamespace(service)
        : _named.Exists(named => QualifiedName.NamespaceOf(named) == QualifiedName.NamespaceOf(service)));

    private bool IsInNamespace(string service) =>
        service.Length > 0 && !IsOutside(service)
        && (_context.AllNamespaces || _context.Includes(QualifiedName.NamespaceOf(service)));

    /// <summary>A host outside the mesh or a peer's service is in no namespace: only those who read the other end see it.</summary>
    private static bool IsOutside(string service) => ExternalHost.IsAuthority(service) || PeeredName.IsPeered(service);
}
