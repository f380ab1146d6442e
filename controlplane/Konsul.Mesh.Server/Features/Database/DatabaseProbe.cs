using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Database;

/// <summary>Tries a stored connection, for <c>konsulctl check</c>.</summary>
internal sealed class DatabaseProbe(DatabaseStore store, DatabaseSessions sessions, TimeProvider time)
{
    /// <summary>Shorter than a connection's own timeout, so that the whole check ends within a client's default of 10 s.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <returns>Why this server cannot log in to the database; null if it can.</returns>
    public async Task<string?> FindProblemAsync(StateView view, string name, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(Timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            await using var session = await sessions.OpenAsync(store.Connection(view, name)!, either.Token);
            return null;
        }
        catch (Exception e) when (e is ApiException or OperationCanceledException && !cancellation.IsCancellationRequested)
        {
            return timeout.IsCancellationRequested ? $"No response within {DurationText.Format(Timeout)}" : e.Message;
        }
    }
}
