using System.Globalization;
using System.Net;
using System.Text;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>
/// 2xx is passing, 429 warning, all else critical. A redirect is followed on the same host and port only: a target must not be able to send
/// the server's requests to where it itself cannot reach (SSRF). Each probe opens a new connection, as a new client would.
/// </summary>
internal sealed class HttpProbe : IProbe
{
    private const string UserAgent = "Consul Health Check";
    private const int MaxRedirects = 5;
    public async Task<ProbeResult> RunAsync(HealthCheck check, CancellationToken cancellationToken)
    {
        var definition = check.Definition;
        using var invoker = new HttpMessageInvoker(Handler(definition));
        try
        {
            return await RunAsync(invoker, definition, new Uri(definition.Http), cancellationToken);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or InvalidOperationException or FormatException or NotSupportedException)
        {
            return ProbeResult.Failed($"{Method(definition)} {Url(definition)}: {TlsFailure.ReasonOf(e)}", e);
        }
    }

    private static async Task<ProbeResult> RunAsync(
        HttpMessageInvoker invoker, CheckDefinition definition, Uri uri, CancellationToken cancellationToken)
    {
        for (var hop = 0; ; hop++)
        {
            using var request = Request(definition, uri);
            using var response = await invoker.SendAsync(request, cancellationToken);
            if (!definition.DisableRedirects && (int)response.StatusCode is >= 301 and <= 308 and not 304 && response.Headers.Location is { } location && hop < MaxRedirects)
            {
                var next = new Uri(uri, location);
                if (next.Scheme == uri.Scheme && next.Host == uri.Host && next.Port == uri.Port)
                {
                    uri = next;
                    continue;
                }
            }

            var output = await ReadStartAsync(response, definition, cancellationToken);
            var status = string.Create(CultureInfo.InvariantCulture, $"{(int)response.StatusCode} {response.ReasonPhrase}");
            return new ProbeResult(
                response.StatusCode switch
                {
                    >= HttpStatusCode.OK and < HttpStatusCode.MultipleChoices => CheckStatus.Passing,
                    HttpStatusCode.TooManyRequests => CheckStatus.Warning,
                    _ => CheckStatus.Critical,
                },
                $"HTTP {Method(definition)} {Url(definition)}: {status} Output: {output}");
        }
    }

    private static HttpRequestMessage Request(CheckDefinition definition, Uri uri)
    {
        var request = new HttpRequestMessage(new HttpMethod(Method(definition)), uri);
        request.Headers.ConnectionClose = true;
        request.Headers.TryAddWithoutValidation("User-Agent", UserAgent);
        request.Headers.TryAddWithoutValidation("Accept", "text/plain, text/*, */*");
        if (definition.Body.Length > 0)
            request.Content = new StringContent(definition.Body);
        foreach (var (name, values) in definition.Header.Remove(CheckTargets.RestrictedHeader))
        {
            if (name.Equals("Host", StringComparison.OrdinalIgnoreCase))
                request.Headers.Host = values.FirstOrDefault();
            else
                Replace(request, name, values);
        }

        return request;
    }

    /// <summary>Replaces a default header with the check's. Content headers go on the content.</summary>
    private static void Replace(HttpRequestMessage request, string name, IEnumerable<string> values)
    {
        if (request.Headers.NonValidated.Contains(name))
            request.Headers.Remove(name);
        if (!request.Headers.TryAddWithoutValidation(name, values) && request.Content is { } content)
        {
            content.Headers.Remove(name);
            content.Headers.TryAddWithoutValidation(name, values);
        }
    }

    private static async Task<string> ReadStartAsync(HttpResponseMessage response, CheckDefinition definition, CancellationToken cancellationToken)
    {
        var limit = definition.OutputMaxSize is > 0 and < CheckOutput.DefaultMaxBytes ? definition.OutputMaxSize : CheckOutput.DefaultMaxBytes;
        var buffer = new byte[limit];
        var stream = await response.Content.ReadAsStreamAsync(cancellationToken);
        var read = await stream.ReadAtLeastAsync(buffer, limit, throwOnEndOfStream: false, cancellationToken);
        return Encoding.UTF8.GetString(buffer, 0, read);
    }

    /// <summary>Every reader of the service sees the output.</summary>
    private static string Url(CheckDefinition definition) => Redactor.Redact(CheckCredentials.MaskQuery(definition.Http));

    private static string Method(CheckDefinition definition) => definition.Method.Length == 0 ? "GET" : definition.Method.ToUpperInvariant();

    private static SocketsHttpHandler Handler(CheckDefinition definition) => new()
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        ConnectCallback = ProbeDialer.ConnectCallback(definition),
        UseProxy = false,
        MaxResponseHeadersLength = 64,
        ActivityHeadersPropagator = null,
        SslOptions = ProbeTls.Options(definition, definition.TlsServerName),
    };
}
