namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>The limit that denied a request, and its result.</summary>
internal sealed record RateLimitDenial(LimitModel Limit, RateLimitResult Result);
