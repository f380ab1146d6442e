using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// How a stage gets from a <see cref="ProxyRequest"/> to the general path's <see cref="RequestContext"/>. Such a stage has a method
/// <c>NeedsGeneralPath</c>, which its pipeline asks before the path is chosen, and calls <see cref="Require"/> when it runs.
/// </summary>
internal static class GeneralPath
{
    /// <summary>For a stage whose need can arise after the path was chosen, and which then decides what happens to the request.</summary>
    public static bool Serves(ProxyRequest request) => request is RequestContext;

    /// <summary>For a stage that can do without the context, as its <c>NeedsGeneralPath</c> claims the requests that need it.</summary>
    /// <returns>Null on the fast path.</returns>
    public static RequestContext? ContextOf(ProxyRequest request) => request as RequestContext;

    /// <param name="stage">The name of the stage, for the error.</param>
    /// <exception cref="InvalidOperationException">The stage runs for a request that its <c>NeedsGeneralPath</c> did not claim.</exception>
    public static RequestContext Require(ProxyRequest request, string stage) =>
        request as RequestContext ?? throw new InvalidOperationException($"{stage} needs the general path, but the request is not on it.");
}
