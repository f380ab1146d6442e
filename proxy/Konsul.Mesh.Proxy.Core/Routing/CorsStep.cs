using System.Globalization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>The CORS protocol of the Fetch standard. Wildcards echo the request's value, which also works with credentials.</summary>
internal sealed class CorsStep(CorsPolicy policy)
{
    private const int DefaultMaxAge = 5;

    private readonly WebOrigin?[] _origins = [.. policy.AllowOrigins.Select(WebOrigin.Parse)];
    private readonly string _methods = string.Join(", ", policy.AllowMethods);
    private readonly string _headers = string.Join(", ", policy.AllowHeaders);
    private readonly string _exposed = string.Join(", ", policy.ExposeHeaders.Where(name => name != "*" || !policy.AllowCredentials));

    /// <summary>The edit of the request's response. It replaces the upstream's own CORS headers, and may be applied twice.</summary>
    public Action<IHeaderEditor> EditFor(IRoutedRequest request)
    {
        var origin = Echo(request, HeaderNames.Origin) is { } sent && Allows(sent) ? sent : null;
        if (origin is null || !CorsPreflight.Matches(request))
            return response => Apply(response, origin);

        var methods = _methods == "*" ? Echo(request, HeaderNames.AccessControlRequestMethod) : _methods;
        var headers = _headers == "*" ? Echo(request, HeaderNames.AccessControlRequestHeaders) : _headers;
        var maxAge = policy.MaxAge > 0 ? policy.MaxAge : DefaultMaxAge;
        return response =>
        {
            Apply(response, origin);
            Set(response, HeaderNames.AccessControlAllowMethods, methods);
            Set(response, HeaderNames.AccessControlAllowHeaders, headers);
            Set(response, HeaderNames.AccessControlMaxAge, maxAge.ToString(CultureInfo.InvariantCulture));
        };
    }

    private static string? Echo(IRoutedRequest request, string name) =>
        request.HeaderValue(name) is [_, ..] value && !value.AsSpan().ContainsAnyExceptInRange(' ', '~') ? value : null;

    private static void Set(IHeaderEditor response, string name, string? value)
    {
        response.Remove(name);
        if (value is [_, ..])
            response.Append(name, value);
    }

    private bool Allows(string text) => policy.AllowOrigins is ["*"]
        || (WebOrigin.Parse(text) is { } origin && Array.Exists(_origins, allowed => allowed?.Covers(origin) == true));

    /// <param name="origin">Null unless it is allowed.</param>
    private void Apply(IHeaderEditor response, string? origin)
    {
        Set(response, HeaderNames.AccessControlAllowOrigin, origin);
        Set(response, HeaderNames.AccessControlAllowCredentials, origin is not null && policy.AllowCredentials ? "true" : null);
        Set(response, HeaderNames.AccessControlExposeHeaders, origin is null ? null : _exposed);
        if (!response.Header(HeaderNames.Vary).Contains(HeaderNames.Origin))
            response.Append(HeaderNames.Vary, HeaderNames.Origin);
    }
}
