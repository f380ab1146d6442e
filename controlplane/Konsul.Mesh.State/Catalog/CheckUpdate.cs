using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.State.Catalog;

public sealed record CheckUpdate
{
    public required string Node { get; init; }

    public required string CheckId { get; init; }

    public required CheckStatus Status { get; init; }

    public string Output { get; init; } = "";

    /// <summary>Null for the one that the check's type and the output imply.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public CheckCause? Cause { get; init; }
}
