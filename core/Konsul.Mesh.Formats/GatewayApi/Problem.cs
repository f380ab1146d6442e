namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>The reason and message of a status condition that reports a failure.</summary>
public sealed record Problem(string Reason, string Message);
