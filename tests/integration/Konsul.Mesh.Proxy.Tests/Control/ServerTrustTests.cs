using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Tests.Control;

public sealed class ServerTrustTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly CertFactory _original = new();

    public void Dispose()
    {
        _folder.Dispose();
        _original.Dispose();
    }

    [Fact]
    public void Restart_WithAnOutdatedCaCert_TrustsTheLearnedRootsOfItsTrustDomain()
    {
        using var rotated = _original.Impostor();
        using var foreign = new CertFactory();
        Open(_original.Bundle).Pin(rotated.Bundle);

        Assert.Equal(RootsFile.ToPem(_original.Bundle) + RootsFile.ToPem(rotated.Bundle), RootsFile.ToPem(Open(_original.Bundle).Pinned!));
        Assert.Equal(RootsFile.ToPem(foreign.Bundle), RootsFile.ToPem(Open(foreign.Bundle).Pinned!));
    }

    [Fact]
    public void Roots_ThatCouldNotBeSaved_AreSavedNextTime()
    {
        var (trust, obstacle) = (Open(null), Directory.CreateDirectory(_folder.File("server-roots.pem.new")));
        trust.Pin(_original.Bundle);
        obstacle.Delete();

        trust.Pin(_original.Bundle);

        Assert.NotNull(Open(null).Pinned);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Roots_LearnedOnAFullDisk_AreSavedOnceItIsFreed(bool exits)
    {
        using var stop = new CancellationTokenSource();
        var (time, obstacle) = (new ManualTimeProvider(), Directory.CreateDirectory(_folder.File("server-roots.pem.new")));
        var trust = new ServerTrust(null, _folder.Path, time, NullLogger.Instance);
        var retrying = trust.RetrySavesAsync(stop.Token);
        trust.Pin(_original.Bundle);
        obstacle.Delete();

        if (exits)
            await stop.CancelAsync();
        else
            await time.FireAsync(TimeSpan.FromSeconds(5));

        await Eventually.TrueAsync(() => retrying.IsCompleted || Open(null).Pinned is not null, () => "not saved");
        Assert.NotNull(Open(null).Pinned);
    }

    [Fact]
    public void Validate_RepeatedRejections_DoNotFloodTheLog()
    {
        var (time, log) = (new ManualTimeProvider(), new CountingLogger());
        var trust = new ServerTrust(_original.Bundle, null, time, log);

        for (var second = 0; second < 60; second++, time.Advance(TimeSpan.FromSeconds(1)))
            Assert.False(trust.Validate(this, null, null, default));

        Assert.Equal(2, log.Lines);
    }

    private ServerTrust Open(TrustBundle? given) => new(given, _folder.Path, TimeProvider.System, NullLogger.Instance);

    private sealed class CountingLogger : ILogger
    {
        public int Lines { get; private set; }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) => Lines++;
    }
}
