using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.ApiClient;

/// <summary>Why a request failed, for a program to act on.</summary>
/// <param name="Code">An <see cref="ApiErrorCode"/>; empty if the cause is not known.</param>
/// <param name="Feature">The missing feature of <see cref="ApiErrorCode.FeatureUnavailable"/>; otherwise empty.</param>
public sealed record ApiError(string Code, string Feature = "")
{
    public static ApiError Unknown { get; } = new("");

    /// <summary>
    /// Recognizes the errors of Consul, which sends no code. No other client code may depend on the wording of an error.
    /// </summary>
    public static ApiError FromConsulText(string text)
    {
        return text switch
        {
            _ when Starts("Invalid URL path: not a recognized") => new(ApiErrorCode.UnknownRoute),
            _ when Starts("Permission denied") => new(ApiErrorCode.PermissionDenied),
            "ACL not found" => new(ApiErrorCode.UnknownToken),
            _ when Starts("Peering not found") => new(ApiErrorCode.NotFound),

            // Consul may put the path of its RPC before these.
            _ when Contains("ACL support disabled") => new(ApiErrorCode.AclDisabled),
            _ when Contains("invalid config entry kind") => new(ApiErrorCode.UnknownConfigKind),
            _ when Contains("uses inconsistent protocols") => new(ApiErrorCode.InconsistentProtocols),
            _ => Unknown,
        };

        bool Starts(string prefix) => text.StartsWith(prefix, StringComparison.Ordinal);

        bool Contains(string part) => text.Contains(part, StringComparison.Ordinal);
    }
}
