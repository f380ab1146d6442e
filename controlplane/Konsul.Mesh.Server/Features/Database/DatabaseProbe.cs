using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Tries a stored connection, for <c>konsulctl check</c>.</summary>
internal sealed class DatabaseProbe(DatabaseStore store, DatabaseSessions sessions, TimeProvider time)
{
    /// <summary>Shorter than a connection's own timeout, so that the whole check ends within a client's default of 10 s.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <returns>Null if this server can log in to the database, and end the sessions of revoked users.</returns>
    public async Task<Problem?> FindProblemAsync(StateView view, string name, CancellationToken cancellation)
    {
        try
        {
            // MySqlConnector ignores a cancellation while it waits for a greeting, so a slow attempt is left to end by itself.
            return await TryLoginAsync(view, name).WaitAsync(Timeout, time, cancellation);
        }
        catch (TimeoutException)
        {
            return new Problem($"No response within {DurationText.Format(Timeout)}", CanLogIn: false);
        }
    }

    /// <returns>Null if the connection cannot be decrypted, which <see cref="FindProblemAsync"/> reports.</returns>
    public DatabaseTrust? FindTrust(StateView view, string name)
    {
        try
        {
            return store.Connection(view, name)!.FindTrust();
        }
        catch (ApiException)
        {
            return null;
        }
    }

    private async Task<Problem?> TryLoginAsync(StateView view, string name)
    {
        try
        {
            await using var session = await sessions.OpenAsync(store.Connection(view, name)!, CancellationToken.None);
            return await session.FindWarningAsync() is { } warning ? new Problem(warning, CanLogIn: true) : null;
        }
        catch (ApiException e)
        {
            return new Problem(e.Message, CanLogIn: false);
        }
    }

    public sealed record Problem(string Reason, bool CanLogIn);
}
