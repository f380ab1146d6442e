namespace Konsul.Mesh.Api.Http;

/// <summary>An API path and its handlers by method.</summary>
/// <param name="Pattern">A path; one that ends in a slash also takes everything below it, and that rest is the parameter.</param>
/// <param name="Missing">The text of the 400 when the parameter is empty; null when it may be.</param>
public sealed record ApiRoute(string Pattern, string? Missing = null)
{
    private readonly Dictionary<string, ApiMethod> _methods = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, ApiMethod> Methods => _methods;

    /// <summary>Wraps authorization and the handler, for APIs with a different error format.</summary>
    public Func<ApiHandler, ApiHandler>? Around { get; init; }

    /// <summary>Whether <c>Authorization</c> may hold the token without a scheme.</summary>
    public bool BareToken { get; init; }

    /// <summary>Whether the route supports namespaces other than the default.</summary>
    public bool Namespaced { get => field || AllNamespaces; init; }

    /// <summary>Also accepts <c>ns=*</c>: a GET then covers every namespace, and other methods the default one.</summary>
    public bool AllNamespaces { get; init; }

    /// <summary>The request body limit in bytes.</summary>
    public int MaxBody { get; init; } = 64 * 1024;

    /// <summary>Whether <c>?cached</c> means something here.</summary>
    public bool Cacheable { get; init; }

    /// <summary>Writes go to the primary datacenter and are replicated to the others.</summary>
    public bool IsShared { get; init; }

    /// <summary>With <see cref="IsShared"/>: reads go to the primary datacenter too.</summary>
    public bool ReadsPrimary { get; init; }

    /// <summary>Accepts <c>?global</c>: the request is about the primary datacenter's keys, and a write marks them for replication.</summary>
    public bool HasGlobalKeys { get; init; }

    /// <summary>A list that <c>?datacenters=</c> can extend with those of other datacenters.</summary>
    public bool SpansDatacenters { get; init; }

    /// <summary>Accepts <c>?peer=</c>, which reads that peer's imports in place of the catalog.</summary>
    public PeerScope Peered { get; init; }

    /// <summary>Never forwarded to another datacenter.</summary>
    public bool LocalOnly { get; init; }

    /// <summary>Reads are audited too, and every request is refused while the audit log cannot be written.</summary>
    public bool Sensitive { get; init; }

    /// <summary>Is about this process and not the state, so a server answers before it has loaded that.</summary>
    public bool ServesWhileStarting { get; init; }

    public bool IsPrefix => Pattern.EndsWith('/');

    /// <summary>The value of the Allow header.</summary>
    public string Allow { get; private set; } = "OPTIONS";

    public ApiRoute On(string method, RouteRule rule, ApiHandler handler)
    {
        _methods.Add(method, new ApiMethod(rule, handler));
        Allow = $"{Allow},{method}";
        return this;
    }

    public ApiRoute Get(RouteRule rule, ApiHandler handler) => On("GET", rule, handler);

    public ApiRoute Put(RouteRule rule, ApiHandler handler) => On("PUT", rule, handler);

    public ApiRoute Post(RouteRule rule, ApiHandler handler) => On("POST", rule, handler);

    public ApiRoute Delete(RouteRule rule, ApiHandler handler) => On("DELETE", rule, handler);
}
