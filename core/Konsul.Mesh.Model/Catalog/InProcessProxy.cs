namespace Konsul.Mesh.Model.Catalog;

/// <summary>Marks the proxy record of an app that runs the engine in its own process. To its peers it is a sidecar.</summary>
public static class InProcessProxy
{
    /// <summary>Service metadata whose value names the library, such as <see cref="AspNetCore"/>.</summary>
    public const string MetaKey = "konsul-library";

    public const string AspNetCore = "aspnetcore";

    public static bool IsInProcess(this ServiceInstance proxy) => proxy.Meta.ContainsKey(MetaKey);
}
