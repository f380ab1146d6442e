namespace Konsul.Mesh.Api.Http;

/// <summary>What a method of a route needs, and does.</summary>
internal sealed record ApiMethod(RouteRule Rule, ApiHandler Handler);
