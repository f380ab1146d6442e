using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.Login;

internal sealed class AclAuthMethodRequest : IHasFieldRules
{
    public static JsonTypeInfo<AclAuthMethodRequest> Shape => LoginJson.Default.AclAuthMethodRequest;

    [JsonIgnore]
    public AclAuthMethod Method { get; private init; } = new();

    public string Name { init => Method = Method with { Id = value }; }

    public string Type { init => Method = Method with { Type = value }; }

    public string DisplayName { init => Method = Method with { DisplayName = value }; }

    public string Description { init => Method = Method with { Description = value }; }

    [JsonPropertyName("MaxTokenTTL")]
    public TimeSpan MaxTokenTtl { init => Method = Method with { MaxTokenTtl = value }; }

    public string TokenLocality { init => Method = Method with { TokenLocality = value }; }

    [JsonConverter(typeof(RawObjectConverter))]
    public string Config { init => Method = Method with { Config = value }; }

    FieldRules IHasFieldRules.FieldRules => new()
    {
        Ignored = ["CreateIndex", "ModifyIndex", "Namespace", "Partition"],
        Unsupported =
        [
            new("NamespaceRules", "use binding rules"),
            new("TokenNameFormat", "tokens have a description and no name") { Default = AclAuthMethod.DefaultTokenNameFormat },
        ],
    };
}
