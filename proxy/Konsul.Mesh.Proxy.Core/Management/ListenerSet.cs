using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Listeners;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>Binds a plan's new listeners, all or nothing.</summary>
internal sealed class ListenerSet(Func<Socket, ListenerModel, ListenerState> create, int backlog, ILogger log)
{
    private const string InboundPrefix = "inbound:";

    /// <summary>Reserved or inherited listeners that no snapshot has claimed yet, keyed by <see cref="NameOf"/>.</summary>
    private readonly Dictionary<string, ListenerState> _waiting = new(StringComparer.Ordinal);

    /// <summary>Set during a hot restart, when new listeners are left for the new process to bind.</summary>
    private bool _isOffered;

    /// <summary>Set once the engine drains. A port that could not be bound before is then not tried again.</summary>
    private bool _isDraining;

    /// <summary>The inbound port whose address the host chose, which no snapshot overrides.</summary>
    private int? _reservedPort;

    /// <summary>How many of the inherited or reserved ones no snapshot has named yet.</summary>
    public int Waiting => _waiting.Count;

    /// <summary>The previous process's mTLS address; null if there is none.</summary>
    public IPEndPoint? InheritedInbound => _waiting.FirstOrDefault(w => w.Key.StartsWith(InboundPrefix, StringComparison.Ordinal)).Value?.Address;

    public IPEndPoint Reserve(IPEndPoint wish)
    {
        if (InheritedInbound is { } inherited && (wish.Port == 0 || wish.Port == inherited.Port))
        {
            _reservedPort = inherited.Port;
            return inherited;
        }

        var listener = Listen(wish, ListenerModel.Removed);
        _waiting[InboundName(listener.Address.Port)] = listener;
        _reservedPort = listener.Address.Port;
        return listener.Address;
    }

    public bool Has(string name) => _waiting.ContainsKey(name);

    public void Inherit(string name, Socket listening) => _waiting[name] = create(listening, ListenerModel.Removed);

    /// <param name="bound">The current listeners by key.</param>
    /// <param name="models">The new model of each listener, for the caller to apply.</param>
    /// <returns>The next set, or the reason; in that case nothing has changed.</returns>
    public (ImmutableDictionary<string, ListenerState>? Next, string? Refusal) Bind(
        ListenerPlan plan, ImmutableDictionary<string, ListenerState> bound, out List<(ListenerState Listener, ListenerModel Model)> models)
    {
        models = [];
        var next = ImmutableDictionary.CreateBuilder<string, ListenerState>();
        var fresh = new List<ListenerState>();
        var adopted = new List<string>();
        foreach (var (key, address, model) in plan.Wanted)
        {
            if (!bound.TryGetValue(key, out var listener))
            {
                var name = model.AcceptsPeers ? InboundName(address.Port) : key;
                var previous = bound.Values.FirstOrDefault(l => l.Address.Port == address.Port && l.Model.Name == model.Name);
                if (_waiting.TryGetValue(name, out listener))
                {
                    adopted.Add(name);
                }
                else if (previous is not null && (_isOffered || address.Port == _reservedPort || previous.Address.Equals(address)))
                {
                    listener = previous;
                }
                else if (_isOffered || _isDraining)
                {
                    continue;
                }
                else
                {
                    try
                    {
                        previous ??= _waiting.GetValueOrDefault(ListenerPlan.KeyOf(name, new IPEndPoint(IPAddress.Any, address.Port)));
                        listener = Listen(address, model, previous);
                        fresh.Add(listener);
                    }
                    catch (SocketException e) when (!model.Exposed.IsEmpty)
                    {
                        // Another instance on this machine may have it. Probes fail then, and nothing else.
                        log.LogWarning("Cannot bind port {Port} for exposed paths: {Reason}", address.Port, e.Message);
                        continue;
                    }
                    catch (SocketException e)
                    {
                        fresh.ForEach(f => f.Stop());
                        return (null, $"Listener {model.Name} cannot be bound to {address}: {BindFailure.Describe(address, e)}.");
                    }
                }
            }

            next[key] = listener;
            models.Add((listener, model));
        }

        adopted.ForEach(name => _waiting.Remove(name));
        return (next.ToImmutable(), null);
    }

    /// <summary>All sockets by name, for a process that takes them over. Until <see cref="Keep"/> nothing new is bound here.</summary>
    public IReadOnlyDictionary<string, Socket> Offer(ImmutableDictionary<string, ListenerState> bound)
    {
        _isOffered = true;
        return bound.Select(b => (Name: NameOf(b.Key, b.Value), Listener: b.Value)).Concat(_waiting.Select(w => (w.Key, w.Value)))
            .ToDictionary(l => l.Item1, l => l.Item2.Share(), StringComparer.Ordinal);
    }

    /// <summary>Resumes ownership of the sockets after a failed hot restart.</summary>
    public void Keep(ImmutableDictionary<string, ListenerState> bound)
    {
        _isOffered = false;
        foreach (var listener in bound.Values.Concat(_waiting.Values))
        {
            listener.Unshare();
        }
    }

    /// <summary>Closes the unclaimed listeners, and binds nothing from now on.</summary>
    public void BeginDrain()
    {
        _isDraining = true;
        Stop();
    }

    /// <summary>Closes the listeners that no snapshot has claimed.</summary>
    public void Stop()
    {
        foreach (var listener in _waiting.Values)
        {
            listener.Stop();
        }

        _waiting.Clear();
    }

    /// <summary>A name that is stable across hot restarts: the registered port for the inbound listener, otherwise the key.</summary>
    private static string NameOf(string key, ListenerState listener) =>
        listener.Model.AcceptsPeers ? InboundName(listener.Address.Port) : key;

    private static string InboundName(int port) => string.Create(CultureInfo.InvariantCulture, $"{InboundPrefix}{port}");

    /// <exception cref="SocketException">The address is in use or not local.</exception>
    private ListenerState Listen(IPEndPoint address, ListenerModel model, ListenerState? previous = null)
    {
        var socket = DualStack.CreateSocket(address, SocketType.Stream);
        try
        {
            // The previous socket stays open until the whole snapshot is accepted.
            previous?.ReusePort(true);
            TcpOptions.ReusePort(socket, previous is not null);
            socket.Bind(address);
            socket.Listen(backlog);
            TcpOptions.ReusePort(socket, false);
            return create(socket, model);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
        finally
        {
            previous?.ReusePort(false);
        }
    }
}
