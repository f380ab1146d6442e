namespace Konsul.Mesh.Api.Http;

internal delegate Task ApiHandler(ApiContext context);

/// <summary>One path of the API and what each of its methods does.</summary>
/// <param name="Pattern">A path; one that ends in a slash also takes everything below it, and that rest is the parameter.</param>
/// <param name="Missing">The text of the 400 when the parameter is empty; null when it may be.</param>
internal sealed record ApiRoute(string Pattern, string? Missing = null)
{
    private readonly Dictionary<string, ApiMethod> _methods = new(StringComparer.Ordinal);

    /// <summary>The methods that it has, each with its rule.</summary>
    public IReadOnlyDictionary<string, ApiMethod> Methods => _methods;

    /// <summary>Put around all that is done for a request, its permission too, by a face of the API that words its refusals otherwise.</summary>
    public Func<ApiHandler, ApiHandler>? Around { get; init; }

    /// <summary>Whether <c>Authorization</c> may hold the token without a scheme.</summary>
    public bool BareToken { get; init; }

    /// <summary>Answers for every namespace; other routes know the default one only.</summary>
    public bool Namespaced { get => field || AllNamespaces; init; }

    /// <summary>Also accepts <c>ns=*</c>: a GET then covers every namespace, and other methods the default one.</summary>
    public bool AllNamespaces { get; init; }

    /// <summary>Longest body taken, bytes.</summary>
    public int MaxBody { get; init; } = 64 * 1024;

    /// <summary>Whether <c>?cached</c> means something here.</summary>
    public bool Cacheable { get; init; }

    /// <summary>What is written here holds in all datacenters: the primary one writes it, and the others follow.</summary>
    public bool IsShared { get; init; }

    /// <summary>Accepts <c>?global</c>: the request is about the primary datacenter's keys, and a write marks them for replication.</summary>
    public bool HasGlobalKeys { get; init; }

    /// <summary>A list that <c>?datacenters=</c> can extend with those of other datacenters.</summary>
    public bool SpansDatacenters { get; init; }

    /// <summary>Is never asked in the name of another datacenter: who asks must come himself.</summary>
    public bool StaysHere { get; init; }

    /// <summary>Reads are audited too, and every request is refused while the audit log cannot be written.</summary>
    public bool Sensitive { get; init; }

    public bool IsPrefix => Pattern.EndsWith('/');

    /// <summary>As the Allow header lists them.</summary>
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
