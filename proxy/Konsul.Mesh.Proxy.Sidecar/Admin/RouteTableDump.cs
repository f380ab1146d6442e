using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Google.Protobuf;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Proxy.Sidecar.Admin;

/// <summary>A route table in <c>/config_dump</c>, in the JSON form of its wire message. Only one rule at a time is held as JSON.</summary>
/// <param name="read">May decode the table.</param>
internal sealed class RouteTableDump(Func<RouteTable> read, ConfigurationBudget budget)
{
    /// <summary>The copies of one byte of a message, in several encodings, on its way to the page.</summary>
    private const int GarbagePerByte = 32;

    /// <summary>The garbage of a smaller message dies young, and so needs no room of its own.</summary>
    private const int LargeMessage = 16 * 1024;

    public IEnumerable<JsonNode?> Rules
    {
        get
        {
            var table = read();
            return table.Rules.Select(rule => Show(RouteTableMapping.ToWire(table with { Rules = [rule] }).Rules[0]));
        }
    }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JsonNode? Attachment => RouteTableMapping.ToWire(read() with { Rules = [] }).Attachment is { } to ? Show(to) : null;

    private JsonNode? Show(IMessage message)
    {
        if (message.CalculateSize() is > LargeMessage and var size)
        {
            budget.MakeRoom?.Invoke((long)size * GarbagePerByte);
        }

        var json = JsonNode.Parse(JsonFormatter.Default.Format(message));
        Redactor.Redact(json);
        return json;
    }
}
