using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>The servers of the control plane: one is preferred until it fails, then the next.</summary>
internal sealed class ServerPool(IReadOnlyList<HostPort> servers, ServerTrust trust, string? token, TimeProvider time, ILogger log)
    : IDisposable
{
    /// <summary>Set on a request whose caller authenticates itself: this proxy's token stays out of it.</summary>
    public static readonly HttpRequestOptionsKey<bool> OwnToken = new("own-token");

    /// <summary>An idle connection is pinged after 15 to 19 s.</summary>
    private static readonly TimeSpan MaxIdle = TimeSpan.FromSeconds(25);

    private readonly ConcurrentDictionary<string, ServerLink> _links = new(StringComparer.Ordinal);
    private volatile IIdentitySource? _identity;
    private volatile AclCredential _credential = new(token);
    private volatile int _preferred;
    private volatile bool _isRefreshingRoots;

    public event Action? TokenChanged;

    public AclCredential Credential => _credential;

    public TimeoutBackoff Timeouts { get; } = new();

    public StreamKeepalive Keepalive { get; } = new(time, SystemRandom.Instance);

    /// <summary>
    /// The clock of the deadlines that wait for a server over the wire, and of <see cref="LinkActivity"/>. Intervals, backoff and validity
    /// run on the main clock, which a test can thus move faster than a server replies. Never compare timestamps of the two.
    /// </summary>
    public TimeProvider TransportTime { get; init; } = TimeProvider.System;

    /// <summary>Adjusts the TLS options of new links, for a process that simulates many proxies.</summary>
    public Action<SslClientAuthenticationOptions>? ConfigureTls { get; init; }

    /// <summary>The node that this proxy registers on, which scopes ids in the agent API; null if it does not register.</summary>
    public string? Node { get; init; }

    /// <summary>A Unix socket that every link dials instead of its address.</summary>
    public string? SocketPath { get; init; }

    /// <summary>Null unless --issuer-root is set.</summary>
    public IssuerRoots? IssuerRoots { get; init; }

    public OptionSpelling Spelling { get; init; } = OptionSpelling.Flags;

    public IReadOnlyList<string> Addresses { get; } = [.. servers.Select(s => s.ToString())];

    public string Preferred => Addresses[_preferred % Addresses.Count];

    public Metadata Headers => _credential.Headers;

    public CallInvoker Dial(string address) => Link(address).Invoker.Intercept(new RejectionInterceptor(_credential));

    /// <summary>Sends this token from the next request on; null for none.</summary>
    public void UseToken(string? secret)
    {
        Interlocked.Exchange(ref _credential, new AclCredential(secret)).Retire();
        TokenChanged?.Invoke();
    }

    /// <summary>Presents the proxy's certificate on new connections. Requests in flight finish on the old ones.</summary>
    public void UseIdentity(IIdentitySource identity)
    {
        _identity = identity;
        RemoveAll(link => link.Release());
    }

    /// <summary>
    /// Closes the connections of a link that failed, which also ends its discovery stream. Behind a load balancer or a name with
    /// several records, only a new connection can reach another server.
    /// </summary>
    public void Reset(ServerLink link)
    {
        if (_links.TryRemove(KeyValuePair.Create(link.Address, link)))
        {
            Avoid(link.Address);
            Close(link);
        }
    }

    /// <summary>Fails all connections with their requests and streams, for a host whose address has changed.</summary>
    public void AbortAll() => RemoveAll(link =>
    {
        link.Dispose();
        link.Activity.Abort();
    });

    /// <summary>Closes a link in favor of another one to the same address, which the pool then owns.</summary>
    public void Replace(ServerLink link, ServerLink replacement) =>
        Close(_links.TryUpdate(link.Address, replacement, link) ? link : replacement);

    /// <summary>Closes the links, other than <paramref name="except"/>, whose keepalive pings get no response.</summary>
    public void ResetSilent(ServerLink except)
    {
        foreach (var (_, link) in _links)
        {
            if (link != except && link.Activity.Silence > MaxIdle)
                Reset(link);
        }
    }

    /// <summary>Prefers the next server, if this one is preferred still.</summary>
    public void Avoid(string address)
    {
        var at = _preferred;
        if (Addresses[at % Addresses.Count] == address)
        {
            Interlocked.CompareExchange(ref _preferred, (at + 1) % Addresses.Count, at);
        }
    }

    /// <summary>
    /// Sends to the preferred server, or the next one that accepts a connection. Any other failure also makes the next one preferred, but
    /// is the caller's to repeat.
    /// </summary>
    /// <exception cref="HttpRequestException">The server is unreachable, or the connection failed.</exception>
    public async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, string rawTarget, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await SendAsync(Link(Preferred), request, rawTarget, cancellation);
            }
            catch (HttpRequestException e) when (attempt < Addresses.Count && e.InnerException is SocketException
                && e.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError)
            {
                // Nothing was sent.
            }
        }
    }

    public async Task<HttpResponseMessage> SendAsync(
        ServerLink link, HttpRequestMessage request, string rawTarget, CancellationToken cancellation)
    {
        if (Node is not null && !request.Headers.Contains(RegistrationVersion.NodeHeader))
        {
            request.Headers.Add(RegistrationVersion.NodeHeader, Node);
        }

        if (_credential.Secret is { } own && !request.Headers.Contains(AclCredential.Header)
            && !request.Options.TryGetValue(OwnToken, out _))
        {
            request.Headers.TryAddWithoutValidation(AclCredential.Header, own);
        }

        while (!link.TryAddReference())
        {
            link = Link(link.Address);
        }

        try
        {
            return await link.SendAsync(request, rawTarget, cancellation);
        }
        catch (HttpRequestException)
        {
            Avoid(link.Address);
            throw;
        }
        finally
        {
            link.Release();
        }
    }

    /// <summary>
    /// Pins roots if there are none yet. They are those of the node agent that leads to the first server, or else that server's own. Its
    /// certificate must chain to them, and to any <see cref="IssuerRoots"/>. <see cref="FirstContact"/> says when that is safe.
    /// </summary>
    /// <returns>Null on success, otherwise the reason.</returns>
    public async Task<string?> EnsureTrustAsync(CancellationToken cancellation) =>
        trust.Pinned is null ? await FetchRootsAsync(cancellation) : null;

    private async Task<string?> FetchRootsAsync(CancellationToken cancellation)
    {
        var reason = "";
        for (var i = 0; i < Addresses.Count; i++)
        {
            var address = Addresses[(_preferred + i) % Addresses.Count];
            try
            {
                if (await PinRootsOfAsync(address, cancellation) is not { } refusal)
                {
                    _preferred = (_preferred + i) % Addresses.Count;
                    return null;
                }

                reason = $"{address}: {refusal}";
            }
            catch (Exception e) when (e is InvalidDataException or IOException or SocketException)
            {
                reason = $"{address}: {e.Message}";
            }
            catch (RpcException e)
            {
                reason = e.Status.DebugException is HttpRequestException { InnerException: null } cause
                    ? $"{address}: {cause.Message}"
                    : $"{address}: {(e.Status.Detail.Length > 0 ? e.Status.Detail : e.StatusCode)}";
            }
        }

        return reason;
    }

    public ServerLink Link(string address) => _links.GetOrAdd(address, CreateLink);

    /// <summary>A link outside the pool, to try before <see cref="Replace"/>.</summary>
    public ServerLink CreateLink(string address)
    {
        var connectTimeout = Timeouts.Scale(ServerLink.ConnectTimeout) + (Keepalive.ReconnectSpread / 4);
        return new ServerLink(address, Validate, TransportTime, ValidLeaf, connectTimeout, ConfigureTls)
        {
            SocketPath = SocketPath,
            Spelling = Spelling,
        };
    }

    public void Dispose() => RemoveAll(link => link.Dispose());

    /// <summary>Requests in flight may finish on a server that still responds.</summary>
    private static void Close(ServerLink link)
    {
        link.Dispose();
        if (link.Activity.Silence >= ServerLink.SilenceTimeout)
            link.Activity.Abort();
    }

    /// <summary>Throws instead of returning false, so that the request fails with the reason.</summary>
    private bool Validate(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        var isTrusted = trust.Validate(sender, certificate, chain, errors);
        if (!isTrusted && IssuerRoots is not null)
        {
            _ = Task.Run(RefreshRootsAsync);
        }

        return isTrusted ? true : throw new AuthenticationException(trust.LastRefusal ?? "The server's certificate is not trusted.");
    }

    private void RemoveAll(Action<ServerLink> close)
    {
        foreach (var entry in _links.ToArray().Where(_links.TryRemove))
        {
            close(entry.Value);
        }
    }

    /// <summary>After a long absence, every pinned root may have been replaced. The caller's next attempt uses the result.</summary>
    private async Task RefreshRootsAsync()
    {
        if (Interlocked.Exchange(ref _isRefreshingRoots, true))
        {
            return;
        }

        try
        {
            if (await FetchRootsAsync(CancellationToken.None) is { } reason)
            {
                log.LogWarning("Cannot fetch the current CA roots: {Reason}", reason);
            }
        }
        finally
        {
            _isRefreshingRoots = false;
        }
    }

    private async Task<string?> PinRootsOfAsync(string address, CancellationToken cancellation)
    {
        var offered = await UnverifiedRoots.FetchAsync(address, SocketPath, Spelling, TransportTime, cancellation);
        var ofAgent = IssuerRoots is null ? await AskNodeAgentAsync(address, cancellation) : null;
        var bundle = ofAgent ?? offered.Bundle;
        var domain = bundle.TrustDomain;
        using var chain = new X509Chain();
        chain.ChainPolicy.ExtraStore.AddRange(offered.Presented);
        var refusal = trust.Refusal(offered.Leaf, chain, bundle)
            ?? IssuerRoots?.Refusal(offered.LeafForIssuer, offered.IssuerChain, domain, time.GetUtcNow());
        if (refusal is not null)
        {
            return refusal;
        }

        if (trust.Pinned is { } pinned && pinned.TrustDomain != domain)
        {
            return $"The server is in trust domain {domain}, not {pinned.TrustDomain}.";
        }

        trust.Pin(bundle);
        if (IssuerRoots is not null || ofAgent is not null)
        {
            var verifier = ofAgent is null ? Spelling["issuer-root"] : "the node agent";
            log.LogInformation(
                "Trusting the CA roots of {Server} (trust domain {Domain}), verified by {Option}.", address, domain, verifier);
            return null;
        }

        var level = IsLoopback(address) ? LogLevel.Information : LogLevel.Warning;
        log.Log(
            level, "Trusting the CA roots of {Server} (trust domain {Domain}) on first use; set {Option} to verify them.",
            address, domain, Spelling["ca-cert"]);
        return null;
    }

    /// <returns>Null unless the address is that of a node agent on this machine.</returns>
    private async Task<TrustBundle?> AskNodeAgentAsync(string address, CancellationToken cancellation)
    {
        if (!HostPort.TryParse(address, out var local) || !local.IsLoopback)
        {
            return null;
        }

        using var deadline = new Deadline(ServerLink.ConnectTimeout, TransportTime, cancellation);
        try
        {
            var endPoint = new DnsEndPoint(local.Host, local.Port);
            await using var connection = await ServerLink.ConnectAsync(endPoint, SocketPath, TransportTime, deadline.Token);
            return await NodeAgentRoots.AskAsync(connection, deadline.Token);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException("It did not say in time whether it is a node agent.", e);
        }
    }

    private static bool IsLoopback(string address) => HostPort.TryParse(address, out var parsed) && parsed.IsLoopback;

    /// <summary>A server may reject the handshake over an expired leaf, and it could then never be renewed.</summary>
    private X509Certificate2? ValidLeaf() =>
        _identity?.Current is { } own && own.NotAfter > time.GetUtcNow() ? own.Handshake.TargetCertificate : null;
}
