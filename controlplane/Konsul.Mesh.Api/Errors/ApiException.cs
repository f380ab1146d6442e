using Konsul.Mesh.Contracts.Errors;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Api.Errors;

/// <summary>Fails a request with a status and a plain text body, like Consul's errors, and with a code for programs.</summary>
public sealed class ApiException(int status, string text) : Exception(text)
{
    /// <summary>Consul's text, which its clients match.</summary>
    public const string NoLeaderText = "No cluster leader";

    private const string NoPathText = "No path to datacenter";

    public int Status { get; } = status;

    /// <summary>An <see cref="ApiErrorCode"/>; by default the general one of the status.</summary>
    public string Code { get; init; } = ApiErrorCode.ForStatus(status);

    /// <summary>The missing feature of <see cref="ApiErrorCode.FeatureUnavailable"/>; otherwise null.</summary>
    public string? Feature { get; private init; }

    public static ApiException BadRequest(string text) => new(400, text);

    public static ApiException NotFound(string text) => new(404, text);

    /// <summary>A 500. Consul returns it for some client errors too, and clients match the text.</summary>
    public static ApiException Failed(string text) => new(500, text);

    public static ApiException NoLeader(string? detail = null) => new(500, Join(NoLeaderText, detail)) { Code = ApiErrorCode.NoLeader };

    public static ApiException DatacenterUnreachable(string? detail = null) =>
        new(500, Join(NoPathText, detail)) { Code = ApiErrorCode.DatacenterUnreachable };

    public static ApiException AclDisabled() => new(401, "ACL support disabled") { Code = ApiErrorCode.AclDisabled };

    /// <summary>For the token of the request itself.</summary>
    public static ApiException UnknownToken(string text) => new(403, text) { Code = ApiErrorCode.UnknownToken };

    public static ApiException FeatureUnavailable(string feature, string text) =>
        new(503, text) { Code = ApiErrorCode.FeatureUnavailable, Feature = feature };

    public static ApiException QuotaExceeded(string text) => new(507, text) { Code = ApiErrorCode.QuotaExceeded };

    /// <summary>The same error in other words.</summary>
    public ApiException WithText(string other) => new(Status, other) { Code = Code, Feature = Feature };

    public void SetHeaders(HttpResponse response)
    {
        response.Headers[ApiErrorHeaders.Code] = Code;
        if (Feature is not null)
            response.Headers[ApiErrorHeaders.Feature] = Feature;
    }

    private static string Join(string text, string? detail) => detail is null ? text : $"{text}: {detail}";
}
