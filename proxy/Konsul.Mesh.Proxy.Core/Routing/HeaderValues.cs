using System.Buffers;
using System.Globalization;
using System.Net;
using Konsul.Mesh.Model.Headers;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>Expands the variables of a header edit. What a client has sent is never expanded again.</summary>
internal static class HeaderValues
{
    private const char Alternative = '?';

    private static readonly SearchValues<char> ControlChars =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Where(c => c != '\t').Select(c => (char)c), '\x7f']);

    /// <returns>
    /// A field value as a client may send it (RFC 9110 section 5.5): without control characters, which could end the line, and without
    /// whitespace at either end. The fast path writes it without any further check.
    /// </returns>
    public static string Expand(HeaderTemplate template, IEditedRequest request)
    {
        var value = "";
        for (var i = 0; i < template.Parts.Count; i++)
        {
            var (variable, text) = template.Parts[i];
            value += ValueOf(variable, text, request);
        }

        if (value.AsSpan().ContainsAny(ControlChars))
        {
            value = string.Concat(value.Where(c => !ControlChars.Contains(c)));
        }

        return value.Trim(' ', '\t');
    }

    /// <summary>The names of the request headers that the template may copy.</summary>
    public static IEnumerable<string> HeadersReadBy(HeaderTemplate template) =>
        template.Parts.Where(part => part.Variable == HeaderVariable.RequestHeader).SelectMany(part => part.Text.Split(Alternative));

    private static string? ValueOf(HeaderVariable variable, string text, IEditedRequest request) => variable switch
    {
        HeaderVariable.ClientAddress => request.Client?.ToString(),
        HeaderVariable.ClientEndpoint => ClientEndpoint(request)?.ToString(),
        HeaderVariable.RemoteAddress => request.Remote?.Address.ToString(),
        HeaderVariable.RemoteEndpoint => request.Remote?.ToString(),
        HeaderVariable.RemotePort => request.Remote?.Port.ToString(CultureInfo.InvariantCulture),
        HeaderVariable.LocalPort => request.LocalPort.ToString(CultureInfo.InvariantCulture),
        HeaderVariable.Protocol => request.Protocol,
        HeaderVariable.ServerName => request.ServerName,
        HeaderVariable.HostName => Environment.MachineName,
        HeaderVariable.RequestHeader =>
            text.Split(Alternative).Select(name => request.HeaderOrPseudoHeader(name).ToString()).FirstOrDefault(value => value.Length > 0),
        HeaderVariable.StartTime => Format(request.Now, text),
        _ => text,
    };

    /// <summary>X-Forwarded-For has no port, so Envoy gives such a client port 0.</summary>
    private static IPEndPoint? ClientEndpoint(IEditedRequest request) =>
        request.Client is { } client && !client.Equals(request.Remote?.Address) ? new(client, 0) : request.Remote;

    private static string Format(DateTimeOffset time, string format) => format.Length == 0
        ? time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
        : format.Replace("%s", time.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal)
            .Replace("%3f", time.Millisecond.ToString("000", CultureInfo.InvariantCulture), StringComparison.Ordinal);
}
