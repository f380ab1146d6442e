namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>A rule's actions besides forwarding, applied in member order. Unused actions are null.</summary>
internal sealed record RouteSteps
{
    public static RouteSteps None { get; } = new();

    public FaultStep? Fault { get; init; }

    /// <summary>If set, the request is not forwarded.</summary>
    public DirectResponse? Response { get; init; }

    public RewriteStep? Rewrite { get; init; }

    public HeaderStep? RequestHeaders { get; init; }

    public HeaderStep? ResponseHeaders { get; init; }

    public MirrorSet? Mirrors { get; init; }

    /// <summary>Whether the fast path can apply them all to a request that is not mirrored.</summary>
    public bool IsFast => Response is not { IsVerbatim: false }
        && Rewrite is not { IsVerbatim: false }
        && RequestHeaders is not { IsVerbatim: false }
        && ResponseHeaders is not { IsVerbatim: false };
}
