using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>
/// Tells the destination's sidecar that the client spoke HTTP/2, which the hop between sidecars hides. ALPN (RFC 7639) is hop-by-hop in
/// every release, so apps never see it.
/// </summary>
internal static class Http2Hint
{
    private const string Name = "ALPN";
    private const string Value = "h2";

    public static void AddTo(HttpRequestMessage request) => request.Headers.TryAddWithoutValidation(Name, Value);

    public static bool IsIn(HttpRequest request) => request.Headers[Name] == Value;
}
