namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>The plugin cannot be installed, or a pod cannot be captured. The message is for the operator.</summary>
internal sealed class CniException(string message) : Exception(message);
