using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>The Unix socket at which the plugin reaches the daemon. Only root may connect. One line goes each way.</summary>
[SupportedOSPlatform("linux")]
internal sealed class PluginListener : IDisposable
{
    /// <summary>The plugin gives up sooner.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly TimeProvider _time;
    private readonly ILogger _log;

    public PluginListener(string path, TimeProvider time, ILogger log)
    {
        _time = time;
        _log = log;

        // A killed daemon leaves its socket file behind, which would make Bind fail.
        // The socket refuses connections until Listen, so its file mode is restricted before any client can connect.
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.Delete(path);
        _socket.Bind(new UnixDomainSocketEndPoint(path));
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        _socket.Listen();
    }

    public async Task RunAsync(Func<string, CancellationToken, Task<string>> answer, CancellationToken stopping)
    {
        try
        {
            while (true)
                _ = ServeAsync(await _socket.AcceptAsync(stopping), answer);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
        }
    }

    /// <summary>Also removes the socket's file.</summary>
    public void Dispose() => _socket.Dispose();

    private async Task ServeAsync(Socket connection, Func<string, CancellationToken, Task<string>> answer)
    {
        await Task.Yield();
        await using var stream = new NetworkStream(connection, ownsSocket: true);
        using var reader = new StreamReader(stream);
        using var deadline = new CancellationTokenSource(RequestTimeout, _time);
        try
        {
            var request = await reader.ReadLineAsync(deadline.Token);
            var reply = await answer(request ?? "", deadline.Token);
            await stream.WriteAsync(Encoding.UTF8.GetBytes(reply.ReplaceLineEndings(" ") + "\n"), deadline.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            _log.LogDebug("The plugin did not wait for its reply: {Reason}", e.Message);
        }
    }
}
