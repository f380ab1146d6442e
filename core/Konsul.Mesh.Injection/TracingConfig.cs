namespace Konsul.Mesh.Injection;

/// <summary>The OTLP collector that injected sidecars send spans to.</summary>
public sealed record TracingConfig
{
    /// <summary>As the proxy's <c>--trace-endpoint</c>. Empty for no tracing.</summary>
    public string Endpoint { get; set; } = "";

    /// <summary>As the proxy's <c>--trace-protocol</c>. Empty for its default.</summary>
    public string Protocol { get; set; } = "";

    public double SampleRatio { get; set; } = 0.01;
}
