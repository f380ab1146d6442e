using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>A service or its sidecar as it is registered with the agent, together with its checks.</summary>
public sealed class AgentServiceRequest : ServiceRequest, IHasFieldRules
{
    [JsonPropertyName("Name")]
    public string ServiceName { init => Name = value; }

    public CheckRequest Check { init => Checks = value.IsEmpty ? Checks : Checks.Insert(0, value); }

    [JsonPropertyName("Checks")]
    public ImmutableArray<CheckRequest> MoreChecks
    {
        get => Checks;
        init
        {
            Checks = Checks.AddRange(value);
            HasChecks = true;
        }
    }

    FieldRules IHasFieldRules.FieldRules => CommonRules with { Ignored = ["Token", "Partition"] };
}
