using System.Text.Json;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>Reads a port: 0 (none) to 65535.</summary>
public sealed class PortConverter : FieldConverter<int>
{
    protected override int Read(ref Utf8JsonReader reader, FieldPath path)
    {
        var port = JsonValues.Int(ref reader, path);
        return port is >= 0 and <= 65535
            ? port
            : throw new DecodeException($"field \"{path}\" must be a port between 0 and 65535, got {port}");
    }
}
