namespace Konsul.Mesh.Contracts.Errors;

/// <summary>The headers of an error response.</summary>
public static class ApiErrorHeaders
{
    /// <summary>Holds an <see cref="ApiErrorCode"/>.</summary>
    public const string Code = "X-Konsul-Error-Code";

    /// <summary>Names the missing feature of <see cref="ApiErrorCode.FeatureUnavailable"/>, such as `kv_purge`.</summary>
    public const string Feature = "X-Konsul-Error-Feature";
}
