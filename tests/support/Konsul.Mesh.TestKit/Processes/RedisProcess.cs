using System.Globalization;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>A real redis-server on loopback that keeps nothing on disk; may be killed, paused and started again on its port.</summary>
public sealed class RedisProcess : IAsyncDisposable
{
    /// <summary>A replica writes a file, which any server that starts in the same folder would read.</summary>
    private readonly TemporaryFolder _folder = new();
    private readonly string[] _options;
    private ProgramProcess _process;

    private RedisProcess(int port, string[] options)
    {
        (Port, _options) = (port, options);
        _process = Start();
    }

    public int Port { get; }

    public string Address => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{Port}");

    public ProgramProcess Process => _process;

    /// <summary>Null where it is not installed.</summary>
    public static string? Program => Programs.Find("redis-server");

    /// <param name="options">As in its configuration file, with dashes: <c>--maxmemory 1mb</c> are two.</param>
    public static async Task<RedisProcess> StartAsync(params string[] options)
    {
        var redis = new RedisProcess(FreePorts.Next(), options);
        await redis._process.WaitForLineAsync("Ready to accept connections").ConfigureAwait(false);
        return redis;
    }

    /// <summary>kill -9.</summary>
    public async Task KillAsync()
    {
        _process.Send(Signal.Kill);
        await _process.WaitForExitAsync().ConfigureAwait(false);
    }

    /// <summary>After <see cref="KillAsync"/>, empty.</summary>
    public async Task StartAgainAsync()
    {
        await _process.DisposeAsync().ConfigureAwait(false);
        _process = Start();
        await _process.WaitForLineAsync("Ready to accept connections").ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync().ConfigureAwait(false);
        _folder.Dispose();
    }

    private ProgramProcess Start() => ProgramProcess.Start(
        "redis-server",
        Program ?? throw new InvalidOperationException("redis-server is not installed."),
        ["--port", Port.ToString(CultureInfo.InvariantCulture), "--bind", "127.0.0.1", "--dir", _folder.Path, "--save", "", "--appendonly", "no", .. _options]);
}
