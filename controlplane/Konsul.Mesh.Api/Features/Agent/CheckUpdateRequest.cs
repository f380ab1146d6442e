using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Agent;

internal sealed class CheckUpdateRequest
{
    public string Status { get; private set; } = "";

    public string Output { get; private set; } = "";

    public static JsonShape<CheckUpdateRequest> Shape { get; } = new JsonShape<CheckUpdateRequest>(() => new CheckUpdateRequest())
        .Add("Status", static (ref r, d, p) => d.Status = JsonValues.String(ref r, p))
        .Add("Output", static (ref r, d, p) => d.Output = JsonValues.String(ref r, p));
}
