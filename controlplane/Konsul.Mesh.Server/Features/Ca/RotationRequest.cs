using System.Text.Json.Serialization.Metadata;

namespace Konsul.Mesh.Server.Features.Ca;

internal sealed class RotationRequest
{
    public static JsonTypeInfo<RotationRequest> Shape => CaRequestJson.Default.RotationRequest;

    public bool ForceWithoutCrossSigning { get; init; }

    /// <summary>Rotate to a generated root even if the CA follows an issuer.</summary>
    public bool Generate { get; init; }
}
