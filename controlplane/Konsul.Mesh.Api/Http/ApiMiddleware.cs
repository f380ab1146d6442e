using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Model;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Api.Http;

/// <summary>
/// The request pipeline of every Consul API endpoint:
/// <list type="number">
/// <item>validate the raw target: printable, clean (else 301), a known path (else 404)</item>
/// <item>match the method (else 405 with Allow; HEAD is not GET) and handle OPTIONS</item>
/// <item>decode the path parameter and parse the query</item>
/// <item>resolve the datacenter (a remote one gets the request forwarded) and the tenancy parameters</item>
/// <item>resolve the token once and apply the method's rule</item>
/// <item>run the handler, and map its errors to a status, an error code and plain text</item>
/// </list>
/// </summary>
public sealed class ApiMiddleware
{
    public const string DefaultPolicyHeader = "X-Consul-Default-ACL-Policy";

    /// <summary>Matches how long Consul holds a request while there is no leader.</summary>
    public static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(7);

    private const string UnknownPath = "Invalid URL path: not a recognized HTTP API endpoint\n";
    private readonly ApiRouter _router;
    private readonly ApiSettings _settings;
    private readonly IAclResolver _acl;
    private readonly HttpApiMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Task _entered;

    /// <param name="settings">The datacenter and the server's own tokens.</param>
    /// <param name="entered">Completes once this server's node and the initial token are registered.</param>
    public ApiMiddleware(
        ApiRouter router, ApiSettings settings, IAclResolver acl, HttpApiMetrics metrics, Task entered, TimeProvider time, ILogger<ApiMiddleware> log)
    {
        _entered = entered;
        _router = router;
        _settings = settings;
        _acl = acl;
        _metrics = metrics;
        _time = time;
        _log = log;
    }

    /// <summary>Raised for a routed request that fails, before its response is written.</summary>
    public event Action<ApiContext, ApiException>? Failed;

    public required MemoryBudgets Budgets { get; init; }

    public IEnumerable<ApiRoute> Routes => _router.Routes;

    /// <summary>The server restarted without a leader and has its tokens, so a stale read need not wait for one.</summary>
    public bool HasSavedState { get; set; }

    /// <summary>Waits until a starting server has a state to answer from, or throws. Null for a node agent.</summary>
    public Func<CancellationToken, ValueTask>? WaitUntilLoaded { get; init; }

    public async Task InvokeAsync(HttpContext http)
    {
        var started = _time.GetTimestamp();
        var route = Unrouted;
        ApiContext? context = null;
        using var memory = new RequestMemory(http, Budgets, _time);
        try
        {
            var target = RequestTarget.Parse(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget);
            context = Admit(http, target, ref route);
            if (context is not null)
            {
                context.Memory = memory;
                context.Audit = http.Features.Get<IRequestAudit>();
                context.Audit?.Routed(context);
                await HandleAsync(context);
            }
        }
        catch (ApiException e)
        {
            if (context is not null)
                Failed?.Invoke(context, e);
            await RefuseAsync(http, e);
        }
        catch (DecodeException e)
        {
            await RefuseAsync(http, ApiException.BadRequest($"Request decode failed: {e.Message}"));
        }
        catch (BadHttpRequestException e)
        {
            await RefuseAsync(http, new ApiException(e.StatusCode, e.Message));
        }
        catch (Exception) when (http.RequestAborted.IsCancellationRequested)
        {
            // The client disconnected.
            context?.Audit?.Interrupted();
        }
        catch (Exception e)
        {
            _log.LogError(e, "Request to {Path} failed", route.Pattern);
            await RefuseAsync(http, ApiException.Failed("Internal error; see the server log"));
        }
        finally
        {
            var took = context is { Blocked: true } ? (TimeSpan?)null : _time.GetElapsedTime(started);
            _metrics.Record(route.Pattern, http.Request.Method, http.Response.StatusCode, took);
        }
    }

    private static readonly ApiRoute Unrouted = new("other");

    private Task HandleAsync(ApiContext context) => (context.RemoteDatacenter, context.Route) switch
    {
        (null, { Around: { } around }) => around(DispatchAsync)(context),
        (null, _) => DispatchAsync(context),
        (_, { Sensitive: true, Around: { } around }) => around(c => _settings.ForwardToAsync(c, c.RemoteDatacenter!))(context),
        var (datacenter, _) => _settings.ForwardToAsync(context, datacenter),
    };

    /// <summary>Steps 5 and 6.</summary>
    private async Task DispatchAsync(ApiContext context)
    {
        var method = context.Http.Request.Method;
        if (HttpMethods.IsOptions(method))
        {
            context.Http.Response.Headers.Allow = context.Route.Allow;
            await context.EmptyAsync();
            return;
        }

        var (rule, handler) = context.Route.Methods[method];
        if (rule.Kind == RouteRuleKind.Server)
            context.Peer = _settings.Remote?.ServerOf(context.Http) ?? throw new ApiException(StatusCodes.Status403Forbidden,
                "Only mesh servers may call this endpoint");
        var isChecked = rule.Kind is not (RouteRuleKind.Anonymous or RouteRuleKind.Server);
        var token = !isChecked ? null : PresentedToken.Of(context) ?? _settings.Tokens.Default;
        if (!_entered.IsCompleted
            && (!HttpMethods.IsGet(method) || (_acl.Enabled && token is not null && !(HasSavedState && context.Query.Has("stale")))))
            await HoldAsync(context.Aborted);
        var readsState = !context.Route.ServesWhileStarting || (isChecked && _acl.Enabled);
        if (readsState && WaitUntilLoaded is { } waitUntilLoaded)
            await waitUntilLoaded(context.Aborted);

        // While a write was held, a returning primary may have learned that it has been replaced.
        if (_settings.Remote is { } remote && (context.Route.IsShared || context.IsGlobal) && remote.PrimaryName is { } primary)
        {
            if (!HttpMethods.IsGet(method))
            {
                await remote.ForwardAsync(context, primary);
                return;
            }

            if (context.IsGlobal && await remote.TryReadGlobalAsync(context, primary))
                return;
        }

        if (context.Route.SpansDatacenters && context.Query.Has("datacenters"))
            _settings.Remote?.Span(context);
        if (isChecked)
            context.Access = await RequestAccess.OfAsync(_acl, token, context.Aborted);
        rule.Authorize(context);
        if (context.Audit is { } audit)
            await audit.BeforeHandlerAsync();
        await handler(context);

        // The handler may only have set a status, such as 204.
        if (context.Audit is { IsSensitive: true } && !context.Http.Response.HasStarted)
            await context.Audit.BeforeResponseAsync(context.Http.Response.StatusCode);
    }

    /// <summary>
    /// Holds writes and requests with a token until this server's node and initial token are registered, shortly after the first election.
    /// Services, checks and sessions need that node.
    /// </summary>
    private async Task HoldAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _entered.WaitAsync(LongestHold, _time, cancellationToken);
        }
        catch (TimeoutException)
        {
            // The state may still be good for a stale read. If not, the steps that follow report the error.
        }
    }

    /// <summary>Steps 1 to 4. Null if the request was fully handled here.</summary>
    private ApiContext? Admit(HttpContext http, RequestTarget target, ref ApiRoute route)
    {
        http.Response.Headers[DefaultPolicyHeader] = _acl.AllowsByDefault ? "allow" : "deny";
        if (RequestTarget.Decode(target.Path, plusIsSpace: false, printable: true) is null)
            throw ApiException.BadRequest("Invalid URL path: malformed percent-encoding or non-printable character");

        var clean = target.CleanPath();
        if (!_router.TryMatch(clean, out var found, out var rest))
        {
            if (!_router.WantsSlash(clean))
                throw UnknownRoute(http.Request);
            clean += "/";
        }

        if (clean != target.Path)
        {
            http.Response.StatusCode = StatusCodes.Status301MovedPermanently;
            http.Response.Headers.Location = target.Query.Length > 0 ? $"{clean}?{target.Query}" : clean;
            return null;
        }

        route = found!;
        var method = http.Request.Method;
        if (!route.Methods.ContainsKey(method) && !HttpMethods.IsOptions(method))
        {
            http.Response.Headers.Allow = route.Allow;
            throw new ApiException(StatusCodes.Status405MethodNotAllowed, $"method {JsonValues.Shown(method)} not allowed");
        }

        var parameter = RequestTarget.Decode(rest, plusIsSpace: false, printable: true)!;
        var query = QueryParameters.Parse(target.Query);
        if (!route.LocalOnly && RemoteDatacenterOf(route, method, query) is { } datacenter)
            return new ApiContext(http, route, parameter, query) { RemoteDatacenter = datacenter };
        RefuseOther(query, "partition", "Partitions");
        if (route.Peered == PeerScope.None && ApiContext.PeerNameIn(query).Length > 0)
            throw ApiException.BadRequest("Invalid query parameter: \"peer\" - Peers are not supported by this endpoint");
        RefuseOther(query, "sg", "Sameness groups");
        RefuseOther(query, "sameness-group", "Sameness groups");
        var ns = NamespaceOf(http, route, query);
        if (route.IsPrefix && route.Missing is not null && parameter.Length == 0 && !HttpMethods.IsOptions(method))
            throw ApiException.BadRequest(route.Missing);
        return new ApiContext(http, route, parameter, query) { Namespace = ns };
    }

    /// <summary>The datacenter to forward to, whether requested or required; null for the local one.</summary>
    private string? RemoteDatacenterOf(ApiRoute route, string method, QueryParameters query)
    {
        var asked = query.Value("datacenter") is { Length: > 0 } full ? full : query.Value("dc");
        return route.HasGlobalKeys && query.Has("global") ? null
            : _settings.IsRemoteDatacenter(asked) ? asked
            : route.IsShared && (route.ReadsPrimary || !HttpMethods.IsGet(method)) && !HttpMethods.IsOptions(method) ? _settings.Primary
            : null;
    }

    /// <summary>The query's namespace, else the header's; empty for the default one.</summary>
    private static string NamespaceOf(HttpContext http, ApiRoute route, QueryParameters query)
    {
        var name = query.Value("ns") is { Length: > 0 } asked ? asked : http.Request.Headers["X-Consul-Namespace"].ToString();
        if (name == "*" && route.AllNamespaces)
            return HttpMethods.IsGet(http.Request.Method) ? name : "";
        if (name.Length == 0 || NamespacedKey.IsDefault(name) || (name == "*" && !route.Namespaced))
            return "";
        if (!route.Namespaced)
            throw ApiException.BadRequest(
                "Invalid query parameter: \"ns\" - Namespaces other than \"default\" are not supported by this endpoint");
        return NamespaceField.Resolve(name, "");
    }

    private static ApiException UnknownRoute(HttpRequest request)
    {
        var text = VaultErrors.AreExpectedBy(request, isUnknownRoute: true) ? VaultErrors.UnsupportedPath : UnknownPath;
        return new ApiException(StatusCodes.Status404NotFound, text) { Code = ApiErrorCode.UnknownRoute };
    }

    private static void RefuseOther(QueryParameters query, string name, string what)
    {
        if (query.Value(name) is not ("" or "default" or "*"))
            throw ApiException.BadRequest($"Invalid query parameter: \"{name}\" - {what} other than \"default\" are not supported");
    }

    private static async Task RefuseAsync(HttpContext http, ApiException error)
    {
        if (http.Response.HasStarted)
        {
            http.Features.Get<IRequestAudit>()?.Interrupted();
            http.Abort();
            return;
        }

        var context = new ApiContext(http, Unrouted, "", QueryParameters.Empty);
        http.Response.Headers.Remove("Vary");
        error.SetHeaders(http.Response);
        if (VaultErrors.AreExpectedBy(http.Request, isUnknownRoute: error.Code == ApiErrorCode.UnknownRoute))
            await VaultErrors.WriteAsync(context, error);
        else
            await context.TextAsync(error.Status, error.Message);
    }
}
