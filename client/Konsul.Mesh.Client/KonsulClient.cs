namespace Konsul.Mesh.Client;

/// <summary>A connection to a Konsul agent or server. It is thread-safe; create one and keep it for the life of the application.</summary>
public sealed class KonsulClient : IDisposable
{
    /// <summary>Validates the options. Nothing is sent yet.</summary>
    /// <param name="options">By default, the address and token come from the environment.</param>
    /// <exception cref="ArgumentException">An option, or the environment variable that stands in for it, is invalid.</exception>
    public KonsulClient(KonsulClientOptions? options = null) => Api = new HttpApi(options ?? new KonsulClientOptions());

    internal HttpApi Api { get; }

    /// <summary>Reads the healthy instances of a service, with one request and no cache.</summary>
    /// <param name="name">The service.</param>
    /// <param name="options">The datacenters to look in.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>An empty list if the service is unknown or has no healthy instance.</returns>
    /// <exception cref="KonsulException">Konsul is unreachable or refused the request.</exception>
    public async Task<IReadOnlyList<ServiceInstance>> GetServiceAsync(
        string name, LookupOptions? options = null, CancellationToken cancellationToken = default)
    {
        var query = new ServiceQuery(name, options);
        return query.Read(await Api.GetAsync(query.Span ?? query.Request, cancellationToken).ConfigureAwait(false), []);
    }

    /// <summary>Reads the value of a key as UTF-8, with one request and no cache.</summary>
    /// <param name="key">The key. Leading slashes are dropped.</param>
    /// <param name="datacenter">Defaults to the client's.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>Null if the key does not exist.</returns>
    /// <exception cref="KonsulException">Konsul is unreachable or refused the request.</exception>
    public async Task<string?> GetValueAsync(string key, string? datacenter = null, CancellationToken cancellationToken = default)
    {
        var request = ApiRequest.ForKey(key) with { Datacenter = ClientSettings.CheckName(datacenter, "Datacenter") };
        return KvEntry.ListOf(await Api.GetAsync(request, cancellationToken).ConfigureAwait(false)).FirstOrDefault()?.Text;
    }

    /// <summary>
    /// Waits to become the leader among all candidates for a key, and then runs <paramref name="lead"/>. If leadership is lost, it waits
    /// for that call to end and stands again. Outages are retried. The lock is released before the returned task ends.
    /// </summary>
    /// <param name="key">The key to lock.</param>
    /// <param name="lead">
    /// The leader's work. It receives a fence, which is greater than that of every earlier leader, and a token. It must stop when the
    /// token is cancelled: the lock is lost, the session was not renewed within its TTL, or the election was cancelled.
    /// </param>
    /// <param name="options">The session's TTL and lock delay, and the key's value.</param>
    /// <param name="cancellationToken">Withdraws the candidate.</param>
    /// <returns>A task that completes when <paramref name="lead"/> returns while still leading, and fails if it throws.</returns>
    /// <exception cref="KonsulException">Konsul refused a request, for example for lack of a permission.</exception>
    /// <exception cref="OperationCanceledException"><paramref name="cancellationToken"/> was cancelled.</exception>
    public Task RunAsLeaderAsync(
        string key,
        Func<ulong, CancellationToken, Task> lead,
        LeaderElectionOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(lead);
        options ??= new LeaderElectionOptions();
        if (options.SessionTtl < TimeSpan.FromSeconds(10) || options.SessionTtl > TimeSpan.FromHours(24))
            throw new ArgumentException($"SessionTtl must be from 10 seconds to 24 hours, but is {options.SessionTtl}.", nameof(options));
        if (options.LockDelay < TimeSpan.Zero || options.LockDelay > TimeSpan.FromSeconds(60))
            throw new ArgumentException($"LockDelay must be from 0 to 60 seconds, but is {options.LockDelay}.", nameof(options));
        return new LeaderElection(Api, key, options).RunAsync(lead, cancellationToken);
    }

    /// <summary>Ends all requests and watches. Cancel and await elections first, or their locks are left to expire.</summary>
    public void Dispose() => Api.Dispose();
}
