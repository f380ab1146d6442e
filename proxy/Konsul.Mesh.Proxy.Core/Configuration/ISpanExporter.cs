namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>The host supplies it, so that the engine forces no version of OpenTelemetry on an app.</summary>
public interface ISpanExporter : IDisposable
{
    /// <summary>Why the last export failed; null if it did not.</summary>
    string? Error { get; }
}
