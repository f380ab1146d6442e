using System.Net;
using System.Runtime.Versioning;
using Konsul.Mesh.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core;
using Konsul.Mesh.Proxy.Sidecar.Admin;
using Konsul.Mesh.Proxy.Sidecar.Gateways;
using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Konsul.Mesh.Proxy.Sidecar.Secrets;
using Konsul.Mesh.Proxy.Xds.Ads;
using Konsul.Mesh.Proxy.Xds.Lrs;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Proxy.Xds.Spiffe;
using Konsul.Mesh.Proxy.Xds.Translation;
using Konsul.Mesh.Wire.V1;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>The two data planes: the proxy engine, and the app's own gRPC library.</summary>
internal sealed partial class SidecarHost
{
    private WorkloadState? _workload;
    private IAsyncDisposable? _workloadApi;

    /// <summary>In a hot restart this waits for the takeover, so that an aborted restart leaves the socket to the old process.</summary>
    private async Task OpenWorkloadApiAsync(bool takesOver)
    {
        if (_options.Workload is not { SpiffeSocket: { } path } options || OperatingSystem.IsWindows())
            return;
        var api = new WorkloadApi(_workload!, _context.Time);
        _workloadApi ??= await GrpcSocket.StartAsync(path, options.FileMode, takesOver, api.HandleAsync, _context.Logging);
    }

    private async Task RunProxyAsync(ProxyNode node, IdentityClient identity, WorkloadState workload)
    {
        _outside = new ExternalServiceIdentities(service => CreateIdentity(node, service), _stop.Token);
        await using var engine = new ProxyEngine(
            _options.Engine, identity, _context.Logging.Factory, _context.Mesh, _context.Time, outside: _outside);
        _reload.Engine = engine;
        await engine.StartAsync(_stop.Token);
        _hotRestart.TransferListeners(engine);
        var isInherited = _options.OutboundAddress is { } outbound && engine.Handover.Inherits(LocalListeners.Name, outbound.ToEndPoint());
        var byHost = new LocalListeners(_options.OutboundAddress, _options.OutboundRequired, _log, isInherited);
        var inbound = ReserveInbound(engine) ?? engine.Handover.InheritedInbound;
        _context.Ports.Write();
        AdminPages.Map(_endpoints.Admin, engine, () => _state.Discovery, identity, _outside, _context.Time);
        _endpoints.Admin.MapPost("/drain", new InboundDrain(_context, _state, () => engine.Current, _options.DrainTimeout).HandleAsync);
        var plane = new DataPlane(
            ApplyAsync, engine.FindSettingErrors, loader => engine.ServiceLoader = loader, new EngineReports(engine), engine, inbound);
        await ServeAsync(node, identity, plane);

        async Task<string?> ApplyAsync(ProxySnapshot snapshot)
        {
            // Services are loaded until the drain ends.
            if (_stop.IsCancellationRequested)
                return await engine.ApplyAsync(byHost.AddTo(snapshot));
            _outside.Update(snapshot);
            var refusal = await engine.ApplyAsync(byHost.AddTo(snapshot));
            if (refusal is not null && byHost.TryDropHostListener(engine.Current))
                refusal = await engine.ApplyAsync(snapshot);
            if (refusal is null)
                workload.Publish(snapshot);
            else
                AvoidTakenPort(snapshot.Inbound, engine);
            return refusal;
        }
    }

    [UnsupportedOSPlatform("windows")]
    private async Task RunXdsAsync(string directory, ProxyNode node, IdentityClient identity, WorkloadState workload)
    {
        var mode = _options.Workload!.FileMode;
        var reportsLoad = _options.Engine.ReportTraffic;
        var ads = new AdsService(workload, reportsLoad, _context.Time, _context.Logging.Factory.CreateLogger<AdsService>());
        var load = new LoadCollector();
        var lrs = new LrsService(workload, ads, load);
        var path = Path.Join(directory, Bootstrap.SocketName);
        await using var socket = await GrpcSocket.StartAsync(path, mode, takesOver: false, HandleAsync, _context.Logging);
        var files = new BootstrapDirectory(directory, mode, workload, _context, _log);
        _context.Ports.Write();
        AdminPages.MapXds(_endpoints.Admin, () => workload.Snapshot, () => _state.Discovery, identity, _context.Time);
        _endpoints.Admin.MapPost("/drain", new InboundDrain(_context, _state, () => workload.Snapshot, _options.DrainTimeout).HandleAsync);
        var plane = new DataPlane(
            ApplyAsync, Errors, loader => ads.Loader = loader, new LibraryReports(load, workload), HasServer: () => ads.HasServer);
        var serving = ServeAsync(node, identity, plane);
        await await Task.WhenAny(serving, files.RunAsync(_stop.Token));
        await serving;

        Task HandleAsync(HttpContext http) =>
            reportsLoad && http.Request.Path == LrsService.Method ? lrs.HandleAsync(http) : ads.HandleAsync(http);

        IEnumerable<SettingError> Errors() =>
        [
            .. ads.Errors, .. files.Errors, .. ServerErrors(workload.Snapshot), .. ProxylessRoutes.Errors(workload.Snapshot),
        ];

        IEnumerable<SettingError> ServerErrors(ProxySnapshot snapshot)
        {
            if (_options.Service is { Port: 0 } || snapshot.Inbound is null or { IsPod: true, Ports.IsEmpty: true })
                return [];
            var absent = new SettingError(SettingError.XdsServer, "its current intentions", "No gRPC server is connected to xDS.");
            return [.. ProxylessAccess.Errors(snapshot), .. ads.HasServer ? [] : new[] { absent }];
        }

        async Task<string?> ApplyAsync(ProxySnapshot snapshot)
        {
            var before = workload.Snapshot;
            workload.Publish(snapshot);

            // The ACK lets the CA sign with a new root, so the app must have read it first.
            if (before.Version > 0 && RootsOf(snapshot).Except(RootsOf(before)).Any())
                await Task.Delay(TimeSpan.FromSeconds(2 * Bootstrap.RefreshSeconds), _context.Time);
            return null;
        }

        static IEnumerable<string> RootsOf(ProxySnapshot snapshot) => snapshot.TrustBundle.Peers.Prepend(snapshot.TrustBundle)
            .SelectMany(bundle => bundle.Roots.Select(root => Convert.ToBase64String(root.Span)));
    }

    /// <param name="Apply">Returns the reason for a NACK, or null.</param>
    /// <param name="Inbound">The inbound listener's address, if it is bound already.</param>
    /// <param name="HasServer">For xDS, whether a gRPC server is connected.</param>
    private sealed record DataPlane(
        Func<ProxySnapshot, Task<string?>> Apply, Func<IEnumerable<SettingError>> Errors, Action<IServiceLoader> UseLoader,
        IReportSource Reports, ProxyEngine? Engine = null, IPEndPoint? Inbound = null, Func<bool>? HasServer = null);
}
