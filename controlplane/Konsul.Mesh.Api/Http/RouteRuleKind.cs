namespace Konsul.Mesh.Api.Http;

/// <summary>See the members of <see cref="RouteRule"/>.</summary>
public enum RouteRuleKind
{
    Anonymous,
    Own,
    Filtered,
    Handler,
    Server,

    /// <summary>A single declared permission.</summary>
    Stated,
}
