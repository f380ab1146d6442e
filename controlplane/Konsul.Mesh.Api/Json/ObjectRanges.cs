using System.Collections.Immutable;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>Reads a list of objects as their positions in the body, for another reader to decode.</summary>
public class ObjectRanges : FieldConverter<ImmutableArray<Range>>
{
    protected virtual int MaxEntries => int.MaxValue;

    /// <summary>Replaces each object by two numbers, its start and its end.</summary>
    public override void Rewrite(ref Utf8JsonReader reader, Utf8JsonWriter writer, FieldPath path)
    {
        JsonValues.Require(ref reader, JsonTokenType.StartArray, path, "a list");
        writer.WriteStartArray();
        for (var index = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; index++)
        {
            path.Enter(index);
            JsonValues.Require(ref reader, JsonTokenType.StartObject, path, "an object");
            path.Leave();

            writer.WriteNumberValue(reader.TokenStartIndex);
            reader.Skip();
            writer.WriteNumberValue(reader.BytesConsumed);
            if (index == MaxEntries)
            {
                throw new DecodeException($"more than {MaxEntries} entries");
            }
        }

        writer.WriteEndArray();
    }

    protected override ImmutableArray<Range> Read(ref Utf8JsonReader reader, FieldPath path)
    {
        var ranges = ImmutableArray.CreateBuilder<Range>();
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            var start = reader.GetInt32();
            reader.Read();
            ranges.Add(start..reader.GetInt32());
        }

        return ranges.ToImmutable();
    }
}
