namespace Konsul.Mesh.Http.Http1;

/// <summary>
/// The upstream connections reserved for one downstream connection, at most one per pool. NTLM and Negotiate authenticate a connection
/// rather than a request (RFC 4559 section 6), so a connection that has carried such credentials is never shared.
/// </summary>
public sealed class ConnectionPin(TimeProvider time) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Http1ConnectionPool, IdleConnections> _idle = [];
    private bool _isDisposed;

    /// <summary>
    /// Whether the downstream connection serves a single client. If it may serve several, an upstream connection is kept only between the
    /// steps of a handshake and is closed as soon as it may be authenticated.
    /// </summary>
    public bool IsExclusive { get; set; }

    /// <summary>Whether an Authorization or WWW-Authenticate value uses NTLM, Negotiate, Nego2 or Kerberos.</summary>
    public static bool IsConnectionBound(ReadOnlySpan<char> value) =>
        value.StartsWith("NTLM", StringComparison.OrdinalIgnoreCase) || value.StartsWith("Nego", StringComparison.OrdinalIgnoreCase)
        || value.StartsWith("Kerberos", StringComparison.OrdinalIgnoreCase);

    public void Dispose()
    {
        IdleConnections[] all;
        lock (_lock)
        {
            (_isDisposed, all) = (true, [.. _idle.Values]);
            _idle.Clear();
        }

        Array.ForEach(all, static idle => idle.Dispose());
    }

    internal bool KeepsAfter(ResponseHead response) => IsExclusive || (response.Status is 401 or 407 && response.Fields.Any(f =>
        f.Name.EndsWith("-Authenticate", StringComparison.OrdinalIgnoreCase) && f.Value.Split(',').Any(ContinuesHandshake)));

    internal Http1Connection? Take(Http1ConnectionPool pool)
    {
        IdleConnections? idle;
        lock (_lock)
        {
            idle = _idle.GetValueOrDefault(pool);
        }

        return idle is not null && idle.TryTake(TimeSpan.MaxValue, home: null, out var connection) ? connection : null;
    }

    internal void Put(Http1ConnectionPool pool, Http1Connection connection)
    {
        IdleConnections? idle;
        List<IdleConnections> unused = [];
        lock (_lock)
        {
            if (!_idle.TryGetValue(pool, out idle) && !_isDisposed)
            {
                foreach (var (other, connections) in _idle.Where(p => p.Key.IsRetired).ToList())
                {
                    _idle.Remove(other);
                    unused.Add(connections);
                }

                _idle[pool] = idle = new IdleConnections(max: 1, TimeSpan.MaxValue, time);
            }
        }

        unused.ForEach(static u => u.Dispose());
        if (idle is null)
        {
            connection.Close();
            return;
        }

        idle.Put(connection);
    }

    /// <summary>A challenge with a token, such as NTLM's type 2 message.</summary>
    private static bool ContinuesHandshake(string challenge) =>
        challenge.AsSpan().Trim() is var text && IsConnectionBound(text) && text.Contains(' ');
}
