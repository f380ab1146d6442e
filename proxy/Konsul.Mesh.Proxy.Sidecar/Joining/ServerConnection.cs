using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Joining;

/// <summary>A member's way to the servers: whom it trusts, the connections, their HTTP API and the login that supplies its token.</summary>
internal sealed class ServerConnection : IDisposable
{
    /// <summary>Keeps the backoff under 2 s while the member waits for its first server.</summary>
    private const int MaxStartupDoublings = 5;

    private readonly SidecarOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger _log;

    /// <exception cref="Hosting.Lifecycle.StartupException">Nothing could verify a remote server.</exception>
    public ServerConnection(SidecarOptions options, TimeProvider time, ILogger log)
    {
        _options = options;
        _time = time;
        _log = log;
        Trust = new ServerTrust(options.ServerRoots, options.RootsDirectory, time, log);
        if (Trust.Pinned is null && options is { IssuerRoots: null, TrustsFirstServer: false })
        {
            FirstContact.RequireLoopback(options.Servers, options.Spelling);
        }

        Pool = new ServerPool(options.Servers, Trust, options.Token, time, log)
        {
            Node = options.RegistrationNode,
            SocketPath = options.ServerSocket,
            IssuerRoots = options.IssuerRoots,
            Spelling = options.Spelling,
        };
        Api = new ServerApi(Pool, options.Namespace, time);
        Login = options.Login is { } login ? new AclLogin(login, Pool, Api, time, SystemRandom.Instance, log) : null;
    }

    public ServerTrust Trust { get; }

    public ServerPool Pool { get; }

    public ServerApi Api { get; }

    /// <summary>Null if the token is configured, or there is none.</summary>
    public AclLogin? Login { get; }

    /// <summary>Completes when a trusted server has responded.</summary>
    public async Task WaitForServerAsync(CancellationToken cancellation)
    {
        for (var failures = 1; await Pool.EnsureTrustAsync(cancellation) is { } reason; failures++)
        {
            _log.Log(BackoffPolicy.LevelOf(failures), "Waiting for a server: {Reason}", reason);
            await BackOffAsync(failures, cancellation);
        }
    }

    public Task WaitForLoginAsync(CancellationToken cancellation) => Login?.LoggedIn.WaitAsync(cancellation) ?? Task.CompletedTask;

    /// <summary>The address from which this machine reaches the servers. Waits until there is one.</summary>
    public async Task<string> FindLocalAddressAsync(CancellationToken cancellation)
    {
        for (var failures = 1; ; failures++)
        {
            if (await LocalAddress.TowardsAsync(_options.Servers, cancellation) is { } address)
            {
                return address.ToString();
            }

            _log.LogWarning("Cannot determine the local address: no server address is resolvable and routable.");
            await BackOffAsync(failures, cancellation);
        }
    }

    public void Dispose() => Pool.Dispose();

    private Task BackOffAsync(int failures, CancellationToken cancellation) =>
        Task.Delay(BackoffPolicy.Delay(Math.Min(failures, MaxStartupDoublings), SystemRandom.Instance), _time, cancellation);
}
