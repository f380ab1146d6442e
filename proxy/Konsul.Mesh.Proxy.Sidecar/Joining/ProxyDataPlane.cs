using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Sidecar.AppUsers;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>A member's proxy engine, with the listeners and the inbound port that the member chooses itself.</summary>
internal sealed class ProxyDataPlane : IDataPlane, IAsyncDisposable
{
    private readonly MeshMember _member;
    private readonly SidecarOptions _options;
    private readonly ILogger _log;

    /// <summary>Null unless the app is in this process.</summary>
    private readonly HostedInbound? _hosted;

    /// <summary>Null unless the sidecar is tied to its app's user.</summary>
    private readonly PrivateListeners? _private;

    /// <summary>Null until it has started.</summary>
    private LocalListeners? _local;

    /// <summary>The last upstream whose port could not be bound.</summary>
    private volatile UnboundUpstream? _unbound;

    public ProxyDataPlane(MeshMember member)
    {
        var (loggers, metrics, _, time) = member.Context;
        _member = member;
        _options = member.Options;
        _log = loggers.CreateLogger(LogCategories.Sidecar);
        Engine = new ProxyEngine(_options.Engine, member.Identity, loggers, metrics, time, outside: member.LinkedIdentities);
        _hosted = _options.Limits.HostedApp is null ? null : new HostedInbound();
        _private = _options.AppUser is { } user ? new PrivateListeners(new UserRedirect(user.Id), () => Engine.Current) : null;
        member.State.FindUnreachableUpstream = FindUnreachableUpstream;
        Reports = new EngineReports(Engine);
    }

    public ProxyEngine Engine { get; }

    public IPEndPoint? Inbound { get; private set; }

    public IReportSource Reports { get; }

    /// <summary>Called with each snapshot before any traffic can meet it. The engine may still reject it.</summary>
    public Action<ProxySnapshot>? OnApplying { get; init; }

    /// <summary>Called with each snapshot that the engine accepts before the member leaves.</summary>
    public Action<ProxySnapshot>? OnAccepted { get; init; }

    /// <summary>Precedes the member's run. In a hot restart, the engine must have inherited its listeners by now.</summary>
    /// <exception cref="StartupException">A configured address cannot be bound.</exception>
    public async Task StartAsync()
    {
        await Engine.StartAsync(_member.Stopping);
        var outbound = _options.OutboundAddress;
        var isInherited = outbound is { } address && Engine.Handover.Inherits(LocalListeners.Name, address.ToEndPoint());
        _local = new LocalListeners(outbound, _options.OutboundRequired, _log, isInherited, _options.Spelling)
        {
            Captures = _hosted is null,
        };
        Inbound = ReserveInbound() ?? Engine.Handover.InheritedInbound;
    }

    public void UseLoader(IServiceLoader loader) => Engine.ServiceLoader = loader;

    public async Task<string?> ApplyAsync(ProxySnapshot snapshot)
    {
        var local = _local ?? throw new InvalidOperationException("The data plane has not started.");
        ProxySnapshot WithOwnListeners() => _private?.AddTo(local.AddTo(snapshot), local.Wanted) ?? local.AddTo(snapshot);

        snapshot = _hosted?.Adapt(snapshot) ?? snapshot;
        OnApplying?.Invoke(snapshot);
        if (_member.Stopping.IsCancellationRequested)
        {
            // Services are loaded until the drain ends.
            return await Engine.ApplyAsync(WithOwnListeners());
        }

        _member.LinkedIdentities.Update(snapshot);
        var refusal = await Engine.ApplyAsync(WithOwnListeners());
        if (refusal is not null && local.TryDropHostListener(Engine.Current))
        {
            refusal = await Engine.ApplyAsync(WithOwnListeners());
        }

        if (refusal is not null && _private?.TryDropTwin(local.Wanted) == true)
        {
            refusal = await Engine.ApplyAsync(WithOwnListeners());
        }

        if (refusal is null)
        {
            OnAccepted?.Invoke(snapshot);
        }
        else
        {
            AvoidTakenPort(_options.Engine.AcceptsPeers ? snapshot.Inbound : null);
            _unbound = FindUnbound(snapshot) ?? _unbound;
        }

        return refusal;
    }

    public IEnumerable<SettingError> FindSettingErrors() => [.. Engine.FindSettingErrors(), .. _hosted?.Errors ?? [], .. FindLostRules()];

    public ProxylessProbe? CreateProbe(ServiceOptions service, HostAddress address) => null;

    public void Reconnect() => Engine.Reconnect();

    public Task DrainAsync(TimeSpan limit, CancellationToken forced) => Engine.DrainAsync(limit, forced);

    public ValueTask DisposeAsync() => Engine.DisposeAsync();

    private IEnumerable<SettingError> FindLostRules() =>
        from lost in _private?.FindLostRules() ?? []
        let effect = lost.FailsCalls ? ", and another program has that port" : ""
        let setting = $"the rule for the upstream port {lost.Port}"
        select new SettingError(SettingError.UserRules, setting, $"It is missing from nftables{effect}.") { FailsCalls = lost.FailsCalls };

    private UnboundUpstream? FindUnbound(ProxySnapshot rejected)
    {
        var failures =
            from listener in rejected.Outbound
            let address = new HostPort(listener.Address, listener.Port)
            where address.IsListenable && !IsBound(listener.Port)
            let error = LocalListeners.BindError(address)
            where error is not null
            let reason = $"cannot bind {address}: {BindFailure.Describe(address.ToEndPoint(), error)}"
            select new UnboundUpstream(listener.Port, reason, CountResponses());
        return failures.FirstOrDefault();
    }

    /// <summary>Why the app cannot reach one of its upstreams; null if it can reach all.</summary>
    private string? FindUnreachableUpstream()
    {
        if (_unbound is { } unbound && !IsBound(unbound.Port))
        {
            // The rest of a rejected update is applied before its NACK. The rejection also ends when the upstream is removed.
            var isBeingRejected = unbound.Responses == CountResponses();
            if (isBeingRejected || _member.State.Discovery.Types.Any(type => type.LastRefusal is not null))
            {
                return unbound.Reason;
            }
        }

        return FindLostRules().FirstOrDefault(error => error.FailsCalls) is { } lost ? $"cannot use {lost.Setting}: {lost.Reason}" : null;
    }

    private long CountResponses() => _member.State.Discovery.Types.Sum(type => type.Accepted + type.Refused);

    private bool IsBound(int port) => Engine.Current.Outbound.Any(listener => listener.Port == port);

    private IPEndPoint? ReserveInbound()
    {
        try
        {
            return _options.InboundAddress is { } wish ? Engine.ReserveInbound(wish.ToEndPoint()) : null;
        }
        catch (SocketException e)
        {
            var option = _options.Spelling[_options.Service?.Gateway is null ? "inbound-addr" : "listen"];
            throw new StartupException(ExitCode.Unavailable, $"cannot listen on {option} {_options.InboundAddress}: {e.Message}", e);
        }
    }

    /// <summary>
    /// The server allots a port that is free in its catalog, but another local program may hold it. In that case this registers any free
    /// port, and a later snapshot carries the new listener.
    /// </summary>
    private void AvoidTakenPort(InboundListener? inbound)
    {
        var hasPort = _options.InboundAddress is not null || Engine.Handover.InheritedInbound is not null
            || Engine.Current.Inbound is not null;
        if (inbound is null || hasPort || _member.State.Registration is not { } registration)
        {
            return;
        }

        var wish = new HostPort(inbound.Address, inbound.Port);
        if (!wish.IsListenable || LocalListeners.BindError(wish) is not { Message: var reason })
        {
            return;
        }

        try
        {
            var port = Engine.ReserveInbound((wish with { Port = 0 }).ToEndPoint()).Port;
            _log.LogWarning(
                "Cannot bind the assigned port {Allotted} ({Reason}); registering port {Port} instead.", inbound.Port, reason, port);
            registration.MoveTo(port);
        }
        catch (SocketException e)
        {
            _log.LogError("Cannot bind an inbound port on {Address}: {Reason}", inbound.Address, e.Message);
        }
    }

    /// <param name="Responses">How many updates had been accepted or rejected before.</param>
    private sealed record UnboundUpstream(int Port, string Reason, long Responses);
}
