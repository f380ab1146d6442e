namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>A request to a <see cref="LiveMesh"/>.</summary>
/// <param name="Source">A key of <see cref="LiveMesh.Ports"/>.</param>
/// <param name="Method">Upper case.</param>
/// <param name="Target">Sent as written.</param>
/// <param name="Headers">NAME:VALUE, separated by spaces.</param>
/// <param name="Role">A claim of its JWT; empty for no JWT.</param>
internal sealed record MeshCall(string Source, string Method, string Target, string Headers = "Host:site.test", string Role = "")
{
    public string Claims => $$"""{"iss":"idp","exp":4102444800,"role":"{{Role}}"}""";
}
