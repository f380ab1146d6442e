using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Server.Features.Coordinates;

/// <summary>The body of <c>/v1/coordinate/update</c>.</summary>
internal sealed class CoordinateRequest : IHasFieldRules
{
    public static JsonTypeInfo<CoordinateRequest> Shape => CoordinateJson.Default.CoordinateRequest;

    public string Node { get; init; } = "";

    public string Segment { get; init; } = "";

    public CoordBlock? Coord { get; init; }

    FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["Datacenter", "WriteRequest", "Partition"] };

    /// <exception cref="DecodeException">A required field is missing.</exception>
    public NetworkCoordinate ToCoordinate()
    {
        if (Node.Length == 0)
            throw new DecodeException("field \"Node\" must be set");
        if (Coord is not { Vector.Length: NetworkCoordinate.Dimensions } coord)
            throw new DecodeException($"field \"Coord.Vec\" must have {NetworkCoordinate.Dimensions} numbers");
        return new NetworkCoordinate
        {
            Node = Node,
            Segment = Segment,
            Vector = coord.Vector,
            Error = coord.Error,
            Adjustment = coord.Adjustment,
            Height = coord.Height,
        };
    }

    internal sealed class CoordBlock
    {
        [JsonPropertyName("Vec")]
        public ImmutableArray<double> Vector { get; init; } = [];

        public double Error { get; init; }

        public double Adjustment { get; init; }

        public double Height { get; init; }
    }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(CoordinateRequest))]
internal sealed partial class CoordinateJson : JsonSerializerContext;
