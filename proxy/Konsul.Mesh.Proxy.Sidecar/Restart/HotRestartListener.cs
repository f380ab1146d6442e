using System.Net.Sockets;
using System.Runtime.Versioning;
using Konsul.Mesh.Hosting.Lifecycle;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Restart;

/// <summary>The Unix socket on which the next process requests the listening sockets. Only this process's user can connect.</summary>
[SupportedOSPlatform("linux")]
internal sealed class HotRestartListener : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private readonly string _path;
    private readonly ILogger _log;
    private readonly Socket _socket = DescriptorChannel.NewSocket();
    private bool _isReplaced;

    /// <exception cref="StartupException">The socket cannot be created (69), or another file is at the path (64).</exception>
    public HotRestartListener(string path, ILogger log)
    {
        (_path, _log) = (path, log);
        if (IsOrdinaryFile(path))
        {
            throw new StartupException(
                ExitCode.Usage, $"option --hot-restart must be a Unix socket or an unused path, but {path} is a regular file");
        }

        try
        {
            // Bind a temporary path and rename it, to replace the socket atomically.
            var made = $"{path}.{Environment.ProcessId}";
            File.Delete(made);
            _socket.Bind(new UnixDomainSocketEndPoint(made));
            File.SetUnixFileMode(made, OwnerOnly);
            _socket.Listen();
            File.Move(made, path, overwrite: true);
        }
        catch (Exception e) when (e is SocketException or IOException or UnauthorizedAccessException)
        {
            _socket.Dispose();
            throw new StartupException(ExitCode.Unavailable, $"cannot listen on --hot-restart {path}: {e.Message}", e);
        }
    }

    /// <summary>Serves new processes one at a time, until one takes over.</summary>
    /// <param name="offer">Returns the sockets by name; called for each new process.</param>
    /// <param name="keep">Called when a process disconnects without taking over.</param>
    /// <param name="cancellation">Canceled when this process exits without a successor.</param>
    public async Task WaitAsync(
        Func<Task<IReadOnlyDictionary<string, Socket>>> offer, Func<Task> keep, CancellationToken cancellation)
    {
        while (!_isReplaced)
        {
            using var channel = new DescriptorChannel(await _socket.AcceptAsync(cancellation));
            _log.LogInformation("Hot restart: a new process requested the listening sockets.");
            var offered = await offer();
            try
            {
                _isReplaced = await SendSocketsAsync(channel, offered, cancellation);
            }
            catch (IOException e)
            {
                _log.LogWarning("Hot restart: lost the connection to the new process: {Reason}", e.Message);
            }

            if (!_isReplaced)
            {
                _log.LogWarning("Hot restart aborted; this process keeps serving.");
                await keep();
            }
        }
    }

    public void Dispose()
    {
        _socket.Dispose();
        if (!_isReplaced)
        {
            File.Delete(_path);
        }
    }

    private static async Task<bool> SendSocketsAsync(
        DescriptorChannel channel, IReadOnlyDictionary<string, Socket> offered, CancellationToken cancellation)
    {
        using var sockets = offered.GetEnumerator();
        while (await channel.ReceiveAsync(cancellation) is var (word, _))
        {
            switch (word)
            {
                case HotRestartMessages.Next when sockets.MoveNext():
                    channel.Send(sockets.Current.Key, sockets.Current.Value);
                    break;
                case HotRestartMessages.Next:
                    channel.Send(HotRestartMessages.End);
                    break;
                case HotRestartMessages.Ready:
                    return true;
                default:
                    throw new IOException($"unknown hot restart message {word}");
            }
        }

        return false;
    }

    /// <summary>Relies on the fact that a socket cannot be opened as a file.</summary>
    private static bool IsOrdinaryFile(string path)
    {
        try
        {
            using var file = File.OpenHandle(path);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
