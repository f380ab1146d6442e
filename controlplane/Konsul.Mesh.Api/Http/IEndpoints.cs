namespace Konsul.Mesh.Api.Http;

/// <summary>A group of routes that belong together.</summary>
public interface IEndpoints
{
    IEnumerable<ApiRoute> Routes { get; }
}
