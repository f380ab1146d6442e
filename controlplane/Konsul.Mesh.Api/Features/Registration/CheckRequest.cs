using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>A check as a client writes it, in a service's registration, alone, or in the catalog.</summary>
public class CheckRequest : CheckFields, IHasFieldRules
{
    public static JsonTypeInfo<CheckRequest> Shape => RegistrationJson.Default.CheckRequest;

    /// <summary>Empty for the request's namespace.</summary>
    public string Namespace { get; init; } = "";

    /// <summary>The catalog has the definition in an object of its own.</summary>
    [JsonPropertyName("Definition")]
    public CheckFields NestedDefinition { init => Definition = value.Definition; }

    /// <summary>Every field has its zero value, which is how Go clients write "no check".</summary>
    public bool IsEmpty =>
        Status is null
        && string.Concat(Id, Name, Node, ServiceId, Notes, Output, Unsupported).Length == 0
        && Definition.Header.IsEmpty
        && Definition == new CheckDefinition { Header = Definition.Header, H2PingPlain = Definition.H2PingPlain };

    FieldRules IHasFieldRules.FieldRules => CommonRules with
    {
        Ignored = [.. CommonRules.Ignored, "Type", "ExposedPort", "ServiceTags", "CreateIndex", "ModifyIndex", "Partition", "PeerName"],
    };
}
