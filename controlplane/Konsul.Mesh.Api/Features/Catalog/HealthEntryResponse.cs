using System.Text.Json;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Features.Catalog;

/// <summary>ServiceEntry: an instance with its node and all checks that decide about it.</summary>
internal static class HealthEntryResponse
{
    public static void Write(Utf8JsonWriter writer, HealthEntry entry)
    {
        writer.WriteStartObject();
        writer.WritePropertyName("Node");
        NodeResponse.Write(writer, entry.Instance.Node);
        writer.WritePropertyName("Service");
        ServiceResponse.WriteOfNode(writer, entry.Instance.Service);
        writer.WritePropertyName("Checks");
        writer.WriteList(entry.Checks, CheckResponse.Write);
        writer.WriteEndObject();
    }
}
