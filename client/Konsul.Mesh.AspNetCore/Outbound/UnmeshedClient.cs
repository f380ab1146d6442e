namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Names a client of <c>IHttpClientFactory</c> that the app keeps out of the mesh.</summary>
internal sealed record UnmeshedClient(string Name);
