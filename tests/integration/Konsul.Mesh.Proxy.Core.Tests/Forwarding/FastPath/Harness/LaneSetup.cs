using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;

/// <summary>Settings shared by the runs of a <see cref="LaneComparison"/>.</summary>
/// <param name="Client">The HTTP version that the client speaks: 1 or 2.</param>
/// <param name="App">The HTTP version that the app speaks.</param>
internal sealed record LaneSetup(int Client = 1, int App = 1)
{
    public static TheoryData<int, int> Versions => new() { { 1, 1 }, { 2, 1 }, { 1, 2 }, { 2, 2 } };

    /// <summary>For behavior in which the client's version and the app's do not interact.</summary>
    public static TheoryData<int, int> SameVersions => new() { { 1, 1 }, { 2, 2 } };

    /// <summary>Adds both mixed pairs, which stand for old and new sidecars. With KONSUL_FUZZ set, every comparison has them.</summary>
    public bool MixesPaths { get; init; }

    /// <summary>Whether the source is an ingress gateway, which the client reaches over TLS.</summary>
    public bool IsIngress { get; init; }

    /// <summary>Whether the destination is a terminating gateway, and the app an external service.</summary>
    public bool IsTerminating { get; init; }

    public ServiceProtocol Protocol { get; init; } = App == 2 ? ServiceProtocol.Http2 : ServiceProtocol.Http;

    public Func<ProxyEngineOptions, ProxyEngineOptions> Options { get; init; } = options => options;

    /// <summary>Hides the part of a transcript line that is random by design.</summary>
    public Func<string, string> Mask { get; init; } = line => line;

    /// <summary>For retries, which back off. Otherwise each sidecar's clock stands still until the test moves it.</summary>
    public bool UsesRealTime { get; init; }

    /// <summary>The test speaks for the destination's sidecar instead of the app, over kmux.</summary>
    public bool PlaysPeer { get; init; }

    /// <summary>Whether any request may leave the fast path, without <see cref="LaneRun.AllowFallback"/>.</summary>
    public bool AllowsFallbacks { get; init; }

    /// <summary>
    /// Whether the client aborts requests. Kestrel reports that to a request in several ways at once, so the status and flag that the
    /// general path records vary from run to run. Access logs and request counters are then not compared.
    /// </summary>
    public bool ClientAborts { get; init; }

    /// <summary>The same for the destination only, when the source resets streams to it.</summary>
    public bool SourceAborts { get; init; }
}
