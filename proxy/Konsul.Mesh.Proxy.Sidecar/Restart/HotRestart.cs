using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Proxy.Core;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Restart;

/// <summary>
/// Hot restart: takes over the listening sockets of the previous process and later passes them to the next one. The old process serves
/// until the new one is ready, and both accept on the same sockets, so no connection is refused.
/// </summary>
/// <param name="path">The path of the Unix socket; null disables hot restart.</param>
[SuppressMessage("Interoperability", "CA1416", Justification = "The path is null outside Linux, where its option is rejected.")]
internal sealed class HotRestart(string? path, bool hasHealthPort, bool hasPrivateAgentPort, TimeProvider time, ILogger log) : IDisposable
{
    private const string Admin = "admin";
    private const string Agent = "agent";
    private const string PrivateAgent = "private-agent";
    private const string Health = "health";
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Inherited listeners that no snapshot claims within this time are closed.</summary>
    private static readonly TimeSpan ListenerAdoptionTimeout = TimeSpan.FromSeconds(5);

    private HotRestartClient? _parent;
    private HotRestartListener? _listener;

    public InheritableListener AdminPort { get; } = new();

    public InheritableListener AgentPort { get; } = new();

    /// <summary>The agent API on the private address of the app's user.</summary>
    public InheritableListener PrivateAgentPort { get; } = new();

    public InheritableListener HealthPort { get; } = new();

    /// <summary>Whether a previous process is serving until this one is ready.</summary>
    public bool HasParent => _parent is not null;

    /// <summary>False while the previous process still serves the instance, and once the next one does.</summary>
    public bool OwnsInstance => !IsReplaced && (_parent is null || _listener is not null);

    /// <summary>Another process has taken over.</summary>
    public bool IsReplaced { get; private set; }

    /// <exception cref="StartupException">The path cannot be used, or the process there does not hand over.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        if (path is null)
        {
            return;
        }

        _parent = await HotRestartClient.ConnectAsync(path, time, cancellation);
        if (_parent is null)
        {
            _listener = new HotRestartListener(path, log);
            return;
        }

        log.LogInformation("Hot restart: taking over from the process at {Path}, which serves until this one is ready.", path);
        Inherit(AdminPort, Admin);
        Inherit(AgentPort, Agent);
        if (hasPrivateAgentPort)
        {
            Inherit(PrivateAgentPort, PrivateAgent);
        }

        if (hasHealthPort)
        {
            Inherit(HealthPort, Health);
        }
    }

    /// <summary>Passes the inherited sockets to the engine.</summary>
    public void TransferListeners(ProxyEngine engine)
    {
        foreach (var (name, socket) in _parent?.Sockets ?? [])
        {
            engine.Handover.Inherit(name, socket);
        }
    }

    /// <summary>To be called when this process can serve. Ends when another one has taken over.</summary>
    /// <param name="engine">Has its first snapshot.</param>
    /// <param name="open">Starts the endpoints that the previous process is still serving.</param>
    /// <param name="cancellation">Canceled when this process exits without a successor.</param>
    public async Task RunAsync(ProxyEngine engine, Func<Task> open, CancellationToken cancellation)
    {
        if (_parent is { } parent)
        {
            var began = time.GetTimestamp();
            while (engine.Handover.HasUnusedListeners && time.GetElapsedTime(began) < ListenerAdoptionTimeout)
            {
                await Task.Delay(PollInterval, time, cancellation);
            }

            await open();
            _listener = new HotRestartListener(path!, log);
            NotifyReady(parent);
            await engine.Handover.DropUnusedListenersAsync();
        }

        await _listener!.WaitAsync(() => OfferAsync(engine), engine.Handover.KeepListenersAsync, cancellation);
        IsReplaced = true;
        AdminPort.StopAccepting();
        AgentPort.StopAccepting();
        PrivateAgentPort.StopAccepting();
        HealthPort.StopAccepting();
    }

    public void Dispose()
    {
        _listener?.Dispose();
        _parent?.Dispose();
    }

    private void NotifyReady(HotRestartClient parent)
    {
        try
        {
            parent.SendReady();
            log.LogInformation("Hot restart complete; the previous process is draining.");
        }
        catch (IOException e)
        {
            log.LogWarning("Hot restart complete; the previous process has already exited: {Reason}", e.Message);
        }
    }

    private void Inherit(InheritableListener port, string name)
    {
        if (_parent!.Sockets.Remove(name, out var socket))
        {
            port.Inherit(socket);
        }
    }

    private async Task<IReadOnlyDictionary<string, Socket>> OfferAsync(ProxyEngine engine)
    {
        var sockets = new Dictionary<string, Socket>(await engine.Handover.OfferListenersAsync())
        {
            [Admin] = AdminPort.Socket!,
            [Agent] = AgentPort.Socket!,
        };
        if (PrivateAgentPort.Socket is { } privateAgent)
        {
            sockets[PrivateAgent] = privateAgent;
        }

        if (HealthPort.Socket is { } health)
        {
            sockets[Health] = health;
        }

        return sockets;
    }
}
