using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>The address to forward to: the very bytes of the request's target, not a decoded and encoded copy of them.</summary>
internal static class RequestTarget
{
    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    public static Uri Of(string prefix, HttpContext http) =>
        new(string.Concat(prefix, http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget), in Verbatim);
}
