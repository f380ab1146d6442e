using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Login;

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AclAuthMethodRequest))]
[JsonSerializable(typeof(AclBindingRuleRequest))]
[JsonSerializable(typeof(JwtConfig))]
[JsonSerializable(typeof(KubernetesConfig))]
[JsonSerializable(typeof(LdapConfig))]
[JsonSerializable(typeof(LoginRequest))]
[JsonSerializable(typeof(OidcConfig))]
internal sealed partial class LoginJson : JsonSerializerContext;
