using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(LoginState))]
[JsonSerializable(typeof(string))]
internal sealed partial class OidcJson : JsonSerializerContext;
