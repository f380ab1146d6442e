using System.Text.Json.Serialization.Metadata;

namespace Konsul.Mesh.Server.Features.Acl;

internal sealed class BootstrapRequest
{
    public static JsonTypeInfo<BootstrapRequest> Shape => AclRequestJson.Default.BootstrapRequest;

    /// <summary>Empty to generate a random secret.</summary>
    public string BootstrapSecret { get; init; } = "";
}
