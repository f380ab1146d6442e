namespace Konsul.Mesh.Api.Http;

/// <summary>The authorization rule and handler for one HTTP method of a route.</summary>
public sealed record ApiMethod(RouteRule Rule, ApiHandler Handler);
