using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

/// <summary>A source that sees single requests, and so can serve taps.</summary>
internal interface ITapSource : IReportSource
{
    void UseTaps(IEnumerable<TapRequest> taps);

    /// <summary>Null if no event is waiting.</summary>
    TapEvent? ReadTap();

    Task WaitForTapAsync(CancellationToken cancellation);
}
