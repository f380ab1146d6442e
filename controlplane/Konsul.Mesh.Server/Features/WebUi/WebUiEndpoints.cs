using System.Collections.Frozen;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.StaticFiles;

namespace Konsul.Mesh.Server.Features.WebUi;

/// <summary>The web UI's static files. They need no token: the pages get their data from the API, with the user's.</summary>
/// <param name="isEnabled">False with <c>--no-ui</c>.</param>
/// <param name="directory">Served instead of the embedded files; null for those.</param>
internal sealed class WebUiEndpoints(bool isEnabled, string? directory) : IEndpoints
{
    private const string Index = "index.html";
    private const string Prefix = "/ui/";
    private const string Assets = "assets/";

    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self' data:; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    private static readonly FileExtensionContentTypeProvider ContentTypes = new();
    private static readonly Lazy<FrozenDictionary<string, byte[]>> Embedded = new(ReadEmbedded);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/") { ServesWhileStarting = true }.Get(RouteRule.Anonymous, RootAsync),
        new ApiRoute(Prefix) { ServesWhileStarting = true, AllNamespaces = true, LocalOnly = true }.Get(RouteRule.Anonymous, FileAsync),
    ];

    private static FrozenDictionary<string, byte[]> ReadEmbedded()
    {
        var assembly = typeof(WebUiEndpoints).Assembly;
        return assembly.GetManifestResourceNames().Where(name => name.StartsWith(Prefix, StringComparison.Ordinal)).ToFrozenDictionary(
            name => name[Prefix.Length..].Replace('\\', '/'), // A build on Windows names folders with backslashes.
            name =>
            {
                using var stream = assembly.GetManifestResourceStream(name)!;
                var bytes = new byte[stream.Length];
                stream.ReadExactly(bytes);
                return bytes;
            },
            StringComparer.Ordinal);
    }

    /// <summary>Health checks request this page too, so only browsers are redirected.</summary>
    private Task RootAsync(ApiContext context)
    {
        context.Http.Response.Headers.Vary = "Accept";
        var accept = context.Http.Request.Headers.Accept.ToString();
        if (!isEnabled || !accept.StartsWith("text/html,application/xhtml", StringComparison.Ordinal))
            return context.TextAsync(StatusCodes.Status200OK, "konsul-server: the API is under /v1/\n");
        context.Http.Response.Headers.Location = Prefix;
        return context.EmptyAsync(StatusCodes.Status302Found);
    }

    /// <summary>Every path outside the assets is a page of the single-page app.</summary>
    private async Task FileAsync(ApiContext context)
    {
        if (!isEnabled)
            throw ApiException.NotFound("The web UI is disabled on this server (--no-ui)\n");
        var isAsset = context.Parameter.StartsWith(Assets, StringComparison.Ordinal);
        var name = isAsset ? context.Parameter : Index;
        var body = await ReadAsync(name, context.Aborted) ?? throw ApiException.NotFound(
            isAsset ? "No such file\n" : "This server was built without the web UI, which needs Node.js 26 or later\n");

        // The names of assets contain a hash of their content.
        var headers = context.Http.Response.Headers;
        headers.CacheControl = isAsset ? "public, max-age=31536000, immutable" : "no-cache";
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";
        var type = ContentTypes.TryGetContentType(name, out var known) ? known : "application/octet-stream";
        type = type.StartsWith("text/", StringComparison.Ordinal) ? $"{type}; charset=utf-8" : type;
        await context.SendAsync(StatusCodes.Status200OK, type, SteppedBody.Of(body), isCompressible: true);
    }

    private async Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken)
    {
        if (directory is null)
            return Embedded.Value.GetValueOrDefault(name);
        var path = Path.Combine(directory, name);
        return !name.Split('/', '\\').Contains("..") && File.Exists(path)
            ? await File.ReadAllBytesAsync(path, cancellationToken)
            : null;
    }
}
