using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Filtering;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>
/// Selects a subset's instances. An instance is shown to the filter as <c>/v1/health/connect</c> shows it, without its checks.
/// </summary>
internal sealed class SubsetFilter(ServiceSubset subset)
{
    private readonly Func<JsonElement, bool>? _filter = Parse(subset.Filter);

    /// <summary>A terminating gateway stands for every subset: the filter applies to the instances behind it.</summary>
    public bool Takes(Node? node, ServiceInstance instance, CheckStatus status) =>
        (status == CheckStatus.Passing || !subset.OnlyPassing)
        && (instance.Kind == ServiceKind.TerminatingGateway || _filter?.Invoke(Show(node, instance)) is not false);

    private static Func<JsonElement, bool>? Parse(string filter)
    {
        try
        {
            return filter.Length == 0 ? null : FilterParser.Parse(filter);
        }
        catch (FormatException)
        {
            // Filters are validated on write. An unparsable one matches nothing, because a wrong instance is worse than none.
            return static _ => false;
        }
    }

    private static JsonElement Show(Node? node, ServiceInstance instance)
    {
        var buffer = new ArrayBufferWriter<byte>(512);
        using (var writer = new Utf8JsonWriter(buffer))
        {
            writer.WriteStartObject();
            writer.WriteStartObject("Node");
            writer.WriteString("ID", node?.Id);
            writer.WriteString("Node", instance.Node);
            writer.WriteString("Address", node?.Address);
            writer.WriteString("Datacenter", node?.Datacenter);
            WriteMap(writer, node?.Meta);
            writer.WriteEndObject();
            writer.WriteStartObject("Service");
            writer.WriteString("ID", instance.Id);
            writer.WriteString("Service", instance.Name);
            writer.WriteString("Address", instance.Address);
            writer.WriteNumber("Port", instance.Port);
            WriteMap(writer, instance.Meta);
            writer.WriteStartArray("Tags");
            foreach (var tag in instance.Tags)
            {
                writer.WriteStringValue(tag);
            }

            writer.WriteEndArray();
            writer.WriteEndObject();
            writer.WriteEndObject();
        }

        var reader = new Utf8JsonReader(buffer.WrittenSpan);
        return JsonElement.ParseValue(ref reader);
    }

    private static void WriteMap(Utf8JsonWriter writer, ImmutableSortedDictionary<string, string>? meta)
    {
        writer.WriteStartObject("Meta");
        foreach (var (key, value) in meta ?? ImmutableSortedDictionary<string, string>.Empty)
        {
            writer.WriteString(key, value);
        }

        writer.WriteEndObject();
    }
}
