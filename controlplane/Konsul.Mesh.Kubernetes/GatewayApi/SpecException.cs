namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>A route's field is invalid or not supported.</summary>
internal sealed class SpecException(string field, string message, string reason = "UnsupportedValue") : Exception($"{field}: {message}")
{
    public Problem Problem => new(reason, Message);
}
