using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.AppUsers;

/// <summary>Admits only the app's Unix user, so that no other program on the host can call under the service's identity.</summary>
[SupportedOSPlatform("linux")]
internal sealed class AppUserGuard : ILocalClientGuard
{
    private const string Fix = "Run that program as the app's user, or give it a sidecar of its own. If it has one, check that one. "
        + "If it is the app, correct `app_user`.";

    private readonly AppUserOption _user;
    private readonly string _service;
    private readonly IPAddress _privateAddress;
    private readonly AuthorizationMetrics _metrics;
    private readonly ILogger _log;
    private readonly Condition _refusing;
    private readonly TokenBucket _reports;
    private long _refused;

    /// <exception cref="StartupException">The kernel does not tell who owns a socket (69).</exception>
    public AppUserGuard(AppUserOption user, string service, AuthorizationMetrics metrics, TimeProvider time, ILogger log)
    {
        RequireLookup();
        _user = user;
        _service = service;
        _privateAddress = new UserRedirect(user.Id).Address;
        _metrics = metrics;
        _log = log;
        _refusing = new Condition(log, "other-users", Fix);
        _reports = TokenBucket.ForRate(1, time);
    }

    public string? Refusal(IPEndPoint client, IPEndPoint local, IPEndPoint? dialed)
    {
        var owner = SocketOwners.OfClient(client, dialed ?? local);

        // A client that sends and closes at once has left no socket to ask about. But only the app's user is redirected to this address.
        var isVouchedByRule = owner is null && dialed is not null && local.Address.Equals(_privateAddress);
        if (owner == _user.Id || isVouchedByRule)
            return null;

        _metrics.OtherUsers.Inc();
        var count = Interlocked.Increment(ref _refused);
        if (_reports.TryTake())
            ThreadPool.QueueUserWorkItem(_ => Report(owner, local.Port, count));
        return $"This port belongs to the sidecar of {_service}, which serves only the user {_user.Name}.";
    }

    private static void RequireLookup()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        if (SocketOwners.OfListener((IPEndPoint)listener.LocalEndPoint!) is null)
        {
            throw new StartupException(
                ExitCode.Unavailable, $"--{AppUserOption.OptionName} needs AF_NETLINK sockets and the kernel's tcp_diag module");
        }
    }

    private void Report(uint? owner, int port, long count)
    {
        var client = owner is { } id ? $"the user {UnixUsers.NameOf(id)}" : "a client that had closed already or is on another host";
        _log.LogWarning("Refused a connection to port {Port} from {Client}; only {User} may use it.", port, client, _user.Name);
        _refusing.Fail(
            $"It serves only the user {_user.Name}, and has refused {count} connections, the last to port {port} from {client}.");
    }
}
