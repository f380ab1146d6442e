namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>A connected xDS agent, by its catalog record, and the services that its app has dialed.</summary>
internal sealed record DialingClient(string Node, string ProxyId, IReadOnlyList<string> Services);
