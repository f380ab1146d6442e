namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>The reason and message of a status condition that reports a failure.</summary>
internal sealed record Problem(string Reason, string Message);
