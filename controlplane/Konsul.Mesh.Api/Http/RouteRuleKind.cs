namespace Konsul.Mesh.Api.Http;

/// <summary>See the members of <see cref="RouteRule"/>.</summary>
internal enum RouteRuleKind
{
    Open,
    Own,
    Filtered,
    Handler,
    Server,

    /// <summary>One permission, on what the path names.</summary>
    Stated,
}
