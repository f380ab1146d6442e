using System.Net;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>
/// A request as routes, permissions, rate limits and access logs see it, in any <see cref="Lane"/>. Routing, authorization and forwarding
/// all use the same normalized target. Valid until the request ends.
/// </summary>
internal interface IRequestView : IRoutedRequest, IHeaderReader
{
    ConnectionState Connection { get; }

    NormalizedTarget Target { get; }

    /// <summary>As in "HTTP/1.1".</summary>
    string Protocol { get; }

    string Scheme { get; }

    /// <summary>The remote address, or the client address reported by trusted proxies.</summary>
    IPAddress? Client { get; }

    /// <summary>Null unless an intention has required JWTs.</summary>
    RequestTokens? Tokens { get; }

    /// <summary>A name may come more than once.</summary>
    IEnumerable<KeyValuePair<string, StringValues>> Headers { get; }

    /// <summary>The ID of its trace, sampled or not, formatted on demand; null if it has none.</summary>
    string? TraceId => TraceHeaders.Read(this).TraceIdText;

    /// <summary>A header of its response, for the access log.</summary>
    StringValues ResponseHeader(string name);

    /// <summary>The path without the query. A view that has no string for it may write it to <paramref name="scratch"/>.</summary>
    ReadOnlySpan<char> GetPath(Span<char> scratch);

    string? IRoutedRequest.HeaderValue(string name) => Header(name) is { Count: > 0 } values ? values.ToString() : null;
}
