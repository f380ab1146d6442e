namespace Konsul.Mesh.Server.Http;

/// <summary>A group of routes that belong together.</summary>
internal interface IEndpoints
{
    IEnumerable<ApiRoute> Routes { get; }
}
