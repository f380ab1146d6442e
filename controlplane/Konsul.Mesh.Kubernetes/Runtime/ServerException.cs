using Konsul.Mesh.ApiClient;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>An error response from the servers' HTTP API.</summary>
internal sealed class ServerException(int status, string text) : Exception($"the server returned {status}: {text}")
{
    public int Status => status;

    /// <summary>The response body.</summary>
    public string Text => text;

    public ApiError Error { get; init; } = ApiError.Unknown;
}
