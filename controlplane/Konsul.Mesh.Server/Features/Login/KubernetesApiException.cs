namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The Kubernetes API server gave no verdict, so the login may be retried. Only the inner exception names addresses.</summary>
internal sealed class KubernetesApiException(string message, Exception? inner = null) : Exception(message, inner);
