using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Ca;

internal sealed class RotationRequest
{
    public bool ForceWithoutCrossSigning { get; private set; }

    /// <summary>Rotate to a generated root even if the CA follows an issuer.</summary>
    public bool Generate { get; private set; }

    public static JsonShape<RotationRequest> Shape { get; } = new JsonShape<RotationRequest>(() => new RotationRequest())
        .Add("Generate", static (ref r, d, p) => d.Generate = JsonValues.Bool(ref r, p))
        .Add("ForceWithoutCrossSigning", static (ref r, d, p) => d.ForceWithoutCrossSigning = JsonValues.Bool(ref r, p));
}
