using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Tests.Features.Versions;

/// <summary>What one test server logs.</summary>
internal sealed class CapturedLog : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly FileStream _file;
    private LoggingSetup? _logging;

    public CapturedLog() => _file = new(_folder.File("log"), FileMode.Create, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);

    private string Text => File.ReadAllText(_file.Name);

    public ServerParts Attach(ServerParts parts)
    {
        _logging = new LoggingSetup(_file, LogFormat.Text, LogLevel.Information, parts.Time, parts.Metrics);
        return parts with { Logging = _logging };
    }

    public Task UntilAsync(string part) => Eventually.TrueAsync(() => Text.Contains(part, StringComparison.Ordinal), () => Text);

    public void Dispose()
    {
        _logging?.Dispose();
        _file.Dispose();
        _folder.Dispose();
    }
}
