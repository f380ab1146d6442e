using System.Text.Json.Serialization;

namespace Konsul.Mesh.Server.Features.Acl;

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AclPolicyRequest))]
[JsonSerializable(typeof(AclRoleRequest))]
[JsonSerializable(typeof(AclTokenRequest))]
[JsonSerializable(typeof(BootstrapRequest))]
[JsonSerializable(typeof(List<AuthorizationRequest>))]
internal sealed partial class AclRequestJson : JsonSerializerContext;
