using System.Text;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>The status, headers and body of a route rule's redirect or fixed response.</summary>
internal sealed class DirectResponse
{
    /// <summary>The fast path copies a whole reply into one buffer.</summary>
    private const int MaxVerbatimBodyBytes = 16 * 1024;

    /// <summary>Null for a fixed response.</summary>
    private readonly RedirectLocation? _location;

    private readonly HeaderStep? _edits;

    public DirectResponse(RouteRule rule)
    {
        if (rule.Redirect is { } redirect)
        {
            Status = redirect.StatusCode == 0 ? StatusCodes.Status302Found : redirect.StatusCode;
            Body = [];
            _location = new RedirectLocation(redirect, rule.Match);
            _edits = HeaderStep.Of(redirect.ResponseHeaders);
        }
        else
        {
            var response = rule.Response!;
            var hasContent = response.StatusCode is not (StatusCodes.Status204NoContent or StatusCodes.Status304NotModified);
            Status = response.StatusCode;
            Body = hasContent ? Encoding.UTF8.GetBytes(response.Body ?? "") : null;
            _edits = HeaderStep.Of(new HeaderModifiers { Set = response.Headers });
        }
    }

    public int Status { get; }

    /// <summary>Null if the status has no content.</summary>
    public byte[]? Body { get; }

    /// <summary>Whether the fast path, which validates nothing that it writes, can send the response as it is.</summary>
    public bool IsVerbatim
    {
        get
        {
            var maxBodyBytes = Status == StatusCodes.Status205ResetContent ? 0 : MaxVerbatimBodyBytes;
            var isBodyVerbatim = Body is null || Body.Length <= maxBodyBytes;
            return isBodyVerbatim && _location is not { IsVerbatim: false } && _edits is not { IsVerbatim: false };
        }
    }

    /// <summary>The headers, except Content-Length.</summary>
    /// <param name="gatewayPort">The port at which the client reached a Gateway, which a redirect defaults to; otherwise 0.</param>
    public HeaderField[] HeadersFor(IEditedRequest request, int gatewayPort)
    {
        HeaderField own = _location is null
            ? new(HeaderNames.ContentType, "text/plain; charset=utf-8")
            : new(HeaderNames.Location, _location.For(request, gatewayPort));
        if (_edits is null)
        {
            return [own];
        }

        var headers = new HeaderDictionary { [own.Name] = own.Value };
        _edits.Apply(new HeaderDictionaryEditor(headers), request);
        return [.. headers.SelectMany(header => header.Value, (header, value) => new HeaderField(header.Key, value!))];
    }
}
