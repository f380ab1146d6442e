using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Ca;

internal sealed class RotationRequest
{
    public bool ForceWithoutCrossSigning { get; private set; }

    public static JsonShape<RotationRequest> Shape { get; } = new JsonShape<RotationRequest>(() => new RotationRequest())
        .Add("ForceWithoutCrossSigning", static (ref r, d, p) => d.ForceWithoutCrossSigning = JsonValues.Bool(ref r, p));
}
