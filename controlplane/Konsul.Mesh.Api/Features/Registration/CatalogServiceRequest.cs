using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>A service as it is written to the catalog, which calls its name "Service".</summary>
public class CatalogServiceRequest : ServiceRequest, IHasFieldRules
{
    public string Service { init => Name = value; }

    FieldRules IHasFieldRules.FieldRules => CommonRules with
    {
        Ignored = ["PeerName", "CreateIndex", "ModifyIndex", "ContentHash", "Datacenter", "Partition"],
    };
}
