using System.Net;
using System.Runtime.Versioning;
using Konsul.Mesh.Hosting;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Admin;
using Konsul.Mesh.Proxy.Sidecar.Joining;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.Proxy.Sidecar.Reporting;
using Konsul.Mesh.Proxy.Sidecar.Secrets;
using Konsul.Mesh.Proxy.Xds.Ads;
using Konsul.Mesh.Proxy.Xds.Lrs;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Proxy.Xds.Translation;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar;

/// <summary>
/// <c>konsul-proxy xds</c>: the data plane is the app's own gRPC library. It gets its configuration over a Unix socket, and its
/// certificates from files in the same directory. No traffic passes through this process.
/// </summary>
[UnsupportedOSPlatform("windows")]
internal sealed class XdsHost : IDataPlane
{
    private readonly ProgramContext _context;
    private readonly MeshMember _member;
    private readonly WorkloadState _workload;
    private readonly string _directory;
    private readonly UnixFileMode _mode;
    private readonly bool _reportsLoad;
    private readonly AdsService _ads;
    private readonly LrsService _lrs;
    private BootstrapDirectory? _files;

    public XdsHost(ProgramContext context, MeshMember member, WorkloadState workload, string directory)
    {
        _context = context;
        _member = member;
        _workload = workload;
        _directory = directory;
        _mode = member.Options.Workload!.FileMode;
        _reportsLoad = member.Options.Engine.ReportTraffic;
        _ads = new AdsService(workload, _reportsLoad, context.Time, context.Logging.Factory.CreateLogger<AdsService>());

        var load = new LoadCollector();
        _lrs = new LrsService(workload, _ads, load);
        Reports = new LibraryReports(load, workload);
    }

    public IPEndPoint? Inbound => null;

    public IReportSource Reports { get; }

    /// <summary>Runs until the member has left the mesh.</summary>
    public async Task RunAsync(AdminEndpoint admin, MemberHooks hooks)
    {
        var path = Path.Join(_directory, Bootstrap.SocketName);
        await using var socket = await GrpcSocket.StartAsync(path, _mode, takesOver: false, HandleAsync, _context.Logging);
        var log = _context.Logging.Factory.CreateLogger(LogCategories.Sidecar);
        _files = new BootstrapDirectory(_directory, _mode, _workload, _context, log);
        _context.Ports.Write();

        var drain = new InboundDrain(_context, _member.State, () => _workload.Snapshot, _member.Options.DrainTimeout);
        AdminPages.MapXds(admin, () => _workload.Snapshot, () => _member.State.Discovery, _member.Identity, _context.Time);
        admin.MapPost("/drain", drain.HandleAsync);

        var serving = _member.RunAsync(this, hooks, _context.Drain.Draining, _context.Drain.Forced);

        // A fault in writing the files ends the process at once.
        await await Task.WhenAny(serving, _files.RunAsync(_member.Stopping));
        await serving;
    }

    public void UseLoader(IServiceLoader loader) => _ads.Loader = loader;

    public async Task<string?> ApplyAsync(ProxySnapshot snapshot)
    {
        var before = _workload.Snapshot;
        _workload.Publish(snapshot);

        // The ACK lets the CA sign with a new root, so the app must have read it first.
        if (before.Version > 0 && RootsOf(snapshot).Except(RootsOf(before)).Any())
        {
            await Task.Delay(TimeSpan.FromSeconds(2 * Bootstrap.RefreshSeconds), _context.Time);
        }

        return null;
    }

    public IEnumerable<SettingError> FindSettingErrors() =>
    [
        .. _ads.Errors,
        .. _files?.Errors ?? [],
        .. FindServerErrors(_workload.Snapshot),
        .. ProxylessRoutes.Errors(_workload.Snapshot),
    ];

    public ProxylessProbe CreateProbe(ServiceOptions service, HostAddress address) =>
        new(service, address, () => _ads.HasServer, new HandshakeProbe(() => _workload.Identity));

    public void Reconnect()
    {
        // The app's connections are its own.
    }

    /// <summary>The app's connections are its own.</summary>
    public Task DrainAsync(TimeSpan limit, CancellationToken forced) => Task.CompletedTask;

    private static IEnumerable<string> RootsOf(ProxySnapshot snapshot) => snapshot.TrustBundle.Peers.Prepend(snapshot.TrustBundle)
        .SelectMany(bundle => bundle.Roots.Select(root => Convert.ToBase64String(root.Span)));

    private Task HandleAsync(HttpContext http) =>
        _reportsLoad && http.Request.Path == LrsService.Method ? _lrs.HandleAsync(http) : _ads.HandleAsync(http);

    /// <summary>The settings that only an app with a gRPC server would enforce.</summary>
    private List<SettingError> FindServerErrors(ProxySnapshot snapshot)
    {
        var isOnlyClient = _member.Options.Service is { Port: 0 } || snapshot.Inbound is null or { IsPod: true, Ports.IsEmpty: true };
        if (isOnlyClient)
        {
            return [];
        }

        var errors = ProxylessAccess.Errors(snapshot).ToList();
        if (!_ads.HasServer)
        {
            errors.Add(new SettingError(SettingError.XdsServer, "its current intentions", "No gRPC server is connected to xDS."));
        }

        return errors;
    }
}
