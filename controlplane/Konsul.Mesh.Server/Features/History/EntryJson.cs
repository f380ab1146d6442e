using System.Text.Json.Nodes;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Server.Features.History;

/// <summary>A config entry as a member of a response, in the form that <c>/v1/config</c> gives it.</summary>
internal static class EntryJson
{
    public static JsonObject? Of(ConfigEntry? entry) => entry is null ? null : JsonNode.Parse(ConfigEntryWriter.ToBytes(entry))!.AsObject();
}
