using System.Globalization;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>A real redis-server on loopback that keeps nothing on disk; may be killed, paused and started again on its port.</summary>
public sealed class RedisProcess : IAsyncDisposable
{
    /// <summary>A replica writes a file, which any server that starts in the same folder would read.</summary>
    private readonly TemporaryFolder _folder = new();
    private readonly string[] _options;
    private readonly string[] _mode = [];
    private ProgramProcess _process;

    private RedisProcess(int port, string[] options, string? sentinelConfig = null)
    {
        (Port, _options) = (port, options);
        if (sentinelConfig is not null)
        {
            File.WriteAllText(_folder.File("sentinel.conf"), sentinelConfig);
            _mode = [_folder.File("sentinel.conf"), "--sentinel"];
        }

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
        await redis._process.WaitForLineAsync("Ready to accept connections");
        return redis;
    }

    /// <param name="config">The text of a sentinel.conf that monitors at least one primary.</param>
    public static async Task<RedisProcess> StartSentinelAsync(string config)
    {
        var sentinel = new RedisProcess(FreePorts.Next(), [], config);
        await sentinel._process.WaitForLineAsync("+monitor");
        return sentinel;
    }

    /// <summary>kill -9.</summary>
    public async Task KillAsync()
    {
        _process.Send(Signal.Kill);
        await _process.WaitForExitAsync();
    }

    /// <summary>After <see cref="KillAsync"/>, empty.</summary>
    public async Task StartAgainAsync()
    {
        await _process.DisposeAsync();
        _process = Start();
        await _process.WaitForLineAsync("Ready to accept connections");
    }

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        _folder.Dispose();
    }

    private ProgramProcess Start() => ProgramProcess.Start(
        "redis-server",
        Program ?? throw new InvalidOperationException("redis-server is not installed."),
        [
            .. _mode, "--port", Port.ToString(CultureInfo.InvariantCulture), "--bind", "127.0.0.1", "--dir", _folder.Path,
            "--save", "", "--appendonly", "no", .. _options,
        ]);
}
