using System.Net;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Tracing;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// A small copy of a request and its response's headers, which stands in for them while the tunnel is open. It has all headers, because an
/// intention, a log format or a tap that comes later may ask for any.
/// </summary>
/// <param name="request">Its response has started. Not kept.</param>
internal sealed class UpgradedRequest(RequestContext request) : IRequestView
{
    private readonly PackedHeaders _headers = new(request.RequestHeaders);
    private readonly PackedHeaders _responseHeaders = new(request.Http.Response.Headers);

    public ConnectionState Connection { get; } = request.Connection;

    public string Method { get; } = request.Method;

    public NormalizedTarget Target { get; } = request.Target;

    public string Protocol { get; } = request.Protocol;

    public string Scheme { get; } = request.Scheme;

    public IPAddress? Client { get; } = request.Client;

    /// <summary>Null while tracing is off.</summary>
    public RequestTrace? Trace { get; } = request.Trace;

    /// <summary>Only the stages before the 101 read them. A changed intention finds the JWTs in the headers or the target again.</summary>
    public RequestTokens? Tokens => null;

    public string Path => Target.Path;

    public string? TraceId => Trace is null ? TraceHeaders.Read(this).TraceIdText : Trace.TraceId;

    public IEnumerable<KeyValuePair<string, StringValues>> Headers => _headers.Lines();

    public StringValues Header(string name) =>
        name.StartsWith(':') ? PseudoHeaders.ValueOf(name, Method, Scheme, _headers["Host"], Target.Text) : _headers[name];

    public StringValues ResponseHeader(string name) => _responseHeaders[name];

    public string? QueryValue(string name) => QueryText.First(Target.Query.ToString(), name);

    public ReadOnlySpan<char> GetPath(Span<char> scratch) => Path;
}
