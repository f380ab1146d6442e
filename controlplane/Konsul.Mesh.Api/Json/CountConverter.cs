using System.Text.Json;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>Reads an integer from 0 to 1,000,000.</summary>
public sealed class CountConverter : FieldConverter<int>
{
    protected override int Read(ref Utf8JsonReader reader, FieldPath path)
    {
        var count = JsonValues.Int(ref reader, path);
        return count is >= 0 and <= 1_000_000
            ? count
            : throw new DecodeException($"field \"{path}\" must be between 0 and 1000000, got {count}");
    }
}
