using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Google.Protobuf;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Proxy.Sidecar.Admin;

/// <summary>A route table in <c>/config_dump</c>, in the JSON form of its wire message. Only one rule at a time is held as JSON.</summary>
/// <param name="read">May decode the table.</param>
internal sealed class RouteTableDump(Func<RouteTable> read)
{
    public IEnumerable<JsonNode?> Rules
    {
        get
        {
            var table = read();
            return table.Rules.Select(rule => Show(RouteTableMapping.ForDisplay(table with { Rules = [rule] }).Rules[0]));
        }
    }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JsonNode? Attachment => RouteTableMapping.ForDisplay(read() with { Rules = [] }).Attachment is { } to ? Show(to) : null;

    private static JsonNode? Show(IMessage message)
    {
        var json = JsonNode.Parse(JsonFormatter.Default.Format(message));
        Redactor.Redact(json);
        return json;
    }
}
