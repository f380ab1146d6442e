using System.Text.Json;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Catalog;

public static class NodeResponse
{
    public static void Write(Utf8JsonWriter writer, Node node)
    {
        writer.WriteStartObject();
        writer.WriteString("ID", node.Id);
        writer.WriteString("Node", node.Name);
        writer.WriteString("Address", node.Address);
        writer.WriteString("Datacenter", node.Datacenter);
        writer.WriteNonEmpty("PeerName", node.PeerName ?? "");
        writer.WriteMap("TaggedAddresses", node.TaggedAddresses);
        writer.WriteMap("Meta", node.Meta);
        writer.WriteIndexes(node.CreateIndex, node.ModifyIndex);
        writer.WriteEndObject();
    }
}
