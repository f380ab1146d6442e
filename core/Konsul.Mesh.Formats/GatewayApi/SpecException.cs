namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>A resource's field is invalid or not supported.</summary>
public sealed class SpecException(string path, string message, string reason = "UnsupportedValue") : Exception($"{path}: {message}")
{
    /// <summary>Such as <c>spec.rules[0].matches</c>.</summary>
    public string Path => path;

    public Problem Problem => new(reason, Message);
}
