using System.Text.Json.Serialization;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The proxies' access logs.</summary>
public sealed record AccessLogsConfig
{
    /// <summary>Writes a line for each HTTP request and each TCP connection. The other fields need it.</summary>
    public bool Enabled { get; init; }

    /// <summary>Envoy uses it to turn off the logs of its listeners.</summary>
    /// <field mark="inert"/>
    public bool DisableListenerLogs { get; init; }

    /// <summary>Chooses where the lines go.</summary>
    /// <field default="`stdout`" values="stdout stderr file"/>
    public string Type { get; init => field = value ?? ""; } = "";

    /// <summary>Names the file. The type <c>file</c> requires it, and the other types reject it.</summary>
    public string Path { get; init => field = value ?? ""; } = "";

    /// <summary>Gives the format of a line as a JSON object with command operators such as <c>%RESPONSE_CODE%</c>.</summary>
    /// <field default="a built-in JSON format"/>
    [JsonPropertyName("JSONFormat")]
    public string JsonFormat { get; init => field = value ?? ""; } = "";

    /// <summary>Gives the format of a line as text with command operators. It cannot be combined with <c>JSONFormat</c>.</summary>
    public string TextFormat { get; init => field = value ?? ""; } = "";
}
