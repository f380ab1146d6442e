using System.Text.Json.Nodes;

namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>Reads the spec of a ReferenceGrant, which lets resources of other namespaces refer to objects in its own.</summary>
public static class ReferenceGrant
{
    /// <summary>A malformed grant permits nothing.</summary>
    public static bool Permits(JsonObject? json, string kind, string ns, string targetKind, string target)
    {
        try
        {
            var spec = new SpecNode(json, "spec");
            return spec["from"].Items.Any(f => f["group"].Text == RouteParser.Group && f["kind"].Text == kind && f["namespace"].Text == ns)
                && spec["to"].Items.Any(
                    t => t["group"].Text is null or "" or "core" && t["kind"].Text == targetKind && (t["name"].Text ?? target) == target);
        }
        catch (SpecException)
        {
            return false;
        }
    }

    /// <exception cref="SpecException">A field is unknown, missing or of the wrong type.</exception>
    public static void Validate(SpecNode spec)
    {
        foreach (var from in Entries(spec.Only("from", "to")["from"]))
            _ = (from.Only("group", "kind", "namespace")["kind"].Required, from["namespace"].Required, Group(from));
        foreach (var to in Entries(spec["to"]))
            _ = (to.Only("group", "kind", "name")["kind"].Required, to["name"].Text, Group(to));

        static IReadOnlyList<SpecNode> Entries(SpecNode list) => list.Items is [_, ..] items ? items : throw list.Error("is required");
        static string Group(SpecNode entry) => entry["group"].Text ?? throw entry["group"].Error("is required");
    }
}
