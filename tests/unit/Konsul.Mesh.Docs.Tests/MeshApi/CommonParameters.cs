using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Docs.Tests.MeshApi;

/// <summary>The query parameters that the server handles before any route does.</summary>
internal static class CommonParameters
{
    public static readonly RouteParameter[] All =
    [
        new("ns", "The namespace of the names in the request. A list also takes `*` for all namespaces."),
        new("dc", "The datacenter that handles the request. By default it is the server's own."),
        new("pretty", "Indents the JSON.") { IsFlag = true },
    ];
}
