using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Contracts.Routes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.NodeAgent.Servers;

/// <summary>A whole response, with the headers that are passed on.</summary>
/// <param name="Index">X-Consul-Index; 0 without one.</param>
internal sealed record BufferedResponse(int Status, ResponseBody Body, ulong Index, Dictionary<string, string> Headers)
{
    private static readonly string[] Kept =
    [
        "Content-Type", "Content-Security-Policy", "X-Content-Type-Options", FilterHeaders.Filtered, FilterHeaders.MayBeFiltered,
        "X-Consul-Default-ACL-Policy", ApiErrorHeaders.Code, ApiErrorHeaders.Feature,
    ];

    /// <summary>Why no server responded; null if one did.</summary>
    [JsonIgnore]
    public string? UnreachableReason { get; private init; }

    [JsonIgnore]
    public bool IsUnreachable => UnreachableReason is not null;

    /// <summary>The same request may succeed later.</summary>
    [JsonIgnore]
    public bool IsTransient => Status is >= 500 or 429;

    /// <summary>The servers' response was not read, because it is too large to hold.</summary>
    [JsonIgnore]
    public bool IsTooLarge { get; private init; }

    [JsonIgnore]
    public string Text => Encoding.UTF8.GetString(Body.ToArray());

    public static BufferedResponse Of(int status, ResponseBody body, Func<string, string?> header) => new(
        status, body, ulong.TryParse(header(ServerResponse.IndexHeader), CultureInfo.InvariantCulture, out var index) ? index : 0,
        Kept.Where(name => header(name) is not null).ToDictionary(name => name, name => header(name)!));

    public static BufferedResponse Error(ApiException error) =>
        Of(error.Status, ResponseBody.Of(Encoding.UTF8.GetBytes(error.Message)), name => name switch
        {
            "Content-Type" => "text/plain; charset=utf-8",
            ApiErrorHeaders.Code => error.Code,
            ApiErrorHeaders.Feature => error.Feature,
            _ => null,
        });

    public static BufferedResponse UnknownToken() => Error(ApiException.UnknownToken(AclCaller.NotFound));

    public static BufferedResponse TooLarge() =>
        Error(new ApiException(413, "The response is too large for the agent's cache")) with { IsTooLarge = true };

    public static BufferedResponse Unreachable(string reason)
    {
        var error = new ApiException(503, $"No server is reachable: {reason}") { Code = ApiErrorCode.ServerUnreachable };
        return Error(error) with { UnreachableReason = reason };
    }

    /// <summary>Calls a handler in this process.</summary>
    public static async Task<BufferedResponse> FromAsync(RequestDelegate handler, string method, string target, string? token, byte[] body)
    {
        using var output = new MemoryStream();
        var http = new DefaultHttpContext { Request = { Method = method, Body = new MemoryStream(body) }, Response = { Body = output } };
        http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = target;
        http.Request.Headers[ApiCall.TokenHeader] = token;
        http.Request.Headers.AcceptEncoding = "gzip";
        await handler(http);
        var content = ResponseBody.Of(output.ToArray(), http.Response.Headers.ContentEncoding);
        return Of(http.Response.StatusCode, content, name => http.Response.Headers[name]);
    }

    public async Task WriteToAsync(HttpResponse response)
    {
        (response.StatusCode, response.ContentLength) = (Status, Body.Length);
        foreach (var (name, value) in Headers)
            response.Headers[name] = value;
        if (Index > 0)
            response.Headers[ServerResponse.IndexHeader] = Index.ToString(CultureInfo.InvariantCulture);
        foreach (var segment in Body.Segments())
            await response.Body.WriteAsync(segment);
    }
}
