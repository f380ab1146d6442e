using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Agent;

internal sealed class TokenRequest
{
    public string Token { get; private set; } = "";

    public static JsonShape<TokenRequest> Shape { get; } = new JsonShape<TokenRequest>(() => new TokenRequest())
        .Add("Token", static (ref r, d, p) => d.Token = JsonValues.String(ref r, p));
}
