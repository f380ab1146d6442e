using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Jwt;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>A copy of a request's headers that its checks see and edit in turn.</summary>
internal sealed class CheckedHeaders
{
    /// <summary>The caller's SPIFFE ID. An authorizer's own sidecar replaces X-Forwarded-Client-Cert.</summary>
    public const string Principal = "x-konsul-source-principal";

    public const string PartialBody = "x-envoy-auth-partial-body";

    private readonly HashSet<string> _edited = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Those whose values come from the proxy or from an authorizer.</summary>
    private readonly HashSet<string> _trusted = new(StringComparer.OrdinalIgnoreCase);

    public CheckedHeaders(ProxyRequest request)
    {
        foreach (var (name, values) in request.Headers.Where(h => HttpSyntax.IsToken(h.Key)))
            Fields.AddRange(values.Select(value => new HeaderField(name, value ?? "")));

        // RFC 9113 section 8.2.3.
        if (request.Header("Cookie") is { Count: > 1 } cookies)
            Fields.Set("Cookie", string.Join("; ", cookies.ToArray()));

        var editor = new FieldListEditor(Fields);
        var certificate = request.Connection.ClientCertificateHeader ?? Fields.ValueOf(HeaderRules.ForwardedClientCertificate);
        HeaderRules.Set(editor, HeaderRules.ForwardedClientCertificate, certificate);
        HeaderRules.Set(editor, Principal, request.Connection.Peer?.ToString());
        HeaderRules.Set(editor, PartialBody, null);
        RequestTokens.Apply(request.Services.Tokens, request.Tokens, editor);
        _trusted.UnionWith(request.Connection.Peer is null ? [ForwardedHeaders.For, ForwardedHeaders.Proto] : []);
    }

    public FieldList Fields { get; } = new(16);

    /// <summary>Whether the header belongs to the connection or the proxies, so that no authorizer may set or remove it.</summary>
    public static bool IsReserved(string name) => HeaderRules.IsHopByHop(name) || HttpSyntax.IsFraming(name)
        || name.ToLowerInvariant() is [':', ..] or "expect" or GrpcStatus.Header or GrpcStatus.MessageHeader
            or HeaderRules.ForwardedClientCertificate or HeaderRules.ResponseFlags or HeaderRules.Session or Principal;

    /// <summary>Whether an authorizer may edit the header in a message whose body is another's.</summary>
    public static bool IsEditable(string name) => !IsReserved(name) && !HttpSyntax.IsSameName(name, "Content-Type");

    public static bool IsValid(HeaderField field) =>
        HttpSyntax.IsToken(field.Name) && !field.Value.Any(c => c is (< ' ' and not '\t') or '\x7F');

    /// <summary>Removes the client's values of every header that the check may set, then makes the result's edits.</summary>
    public void Apply(ExternalCheck check, CheckResult result)
    {
        var removed = result.Remove.Concat(result.Set.Select(h => h.Name)).Select(Hyphenated).ToHashSet(StringComparer.OrdinalIgnoreCase);
        _edited.UnionWith(Fields.Select(h => h.Name).Where(IsRemoved));
        Fields.RemoveAll(h => IsRemoved(h.Name));
        foreach (var field in result.Set.Concat(result.Append).Where(h => IsEditable(h.Name)))
        {
            Fields.Add(field);
            _edited.Add(field.Name);
        }

        _trusted.UnionWith(result.Set.Select(h => h.Name));

        // Only announced trailers are forwarded, and some apps read them as headers.
        if (Fields.ValueOf("Trailer") is { } announced)
        {
            var kept = string.Join(", ", announced.Split(',', StringSplitOptions.TrimEntries).Where(n => !IsRemoved(n) && !IsOwn(n)));
            HeaderRules.Set(new FieldListEditor(Fields), "Trailer", kept.Length > 0 ? kept : null);
        }

        bool IsOwn(string name) => check.AllowedUpstreamHeaders?.Matches(name) == true;

        bool IsRemoved(string name) =>
            (removed.Contains(Hyphenated(name)) || (IsOwn(name) && !_trusted.Contains(name))) && IsEditable(name);
    }

    public void CopyEditsTo(IHeaderEditor headers)
    {
        foreach (var name in _edited)
            headers.Remove(name);
        foreach (var (name, value) in Fields.Where(h => _edited.Contains(h.Name)))
            headers.Append(name, value);
    }

    private static string Hyphenated(string name) => name.Replace('_', '-');
}
