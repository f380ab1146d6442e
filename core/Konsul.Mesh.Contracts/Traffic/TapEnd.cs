using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The last line of a tap that the server ends. Only this line has the field `Error`.</summary>
public sealed record TapEnd
{
    /// <summary>This sentence says why the tap ended.</summary>
    public string Error { get; set; } = "";

    /// <summary>This is true if the token was deleted or lost its permission. An older server leaves it out.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? PermissionDenied { get; set; }
}
