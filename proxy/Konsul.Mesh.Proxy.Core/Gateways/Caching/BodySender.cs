using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>Writes bodies from memory to one client, at that client's pace. Create it before the request's stream is replaced.</summary>
/// <param name="idleTimeout">A client that takes nothing for this long is disconnected.</param>
internal sealed class BodySender(RequestContext request, TransitBudget budget, TimeSpan idleTimeout, TimeProvider time)
{
    private readonly CancellationToken _aborted = request.Aborted;

    public Stream Client { get; } = request.Http.Response.Body;

    /// <summary>Whether the client has gone or timed out before it had everything.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Sends a complete body.</summary>
    public async Task SendAsync(CachedBody body)
    {
        budget.Enter(body);
        try
        {
            for (var sent = 0; sent < body.Length && !HasFailed;)
            {
                var piece = body.PieceAt(sent);
                await WriteAsync(piece);
                sent += piece.Length;
            }
        }
        finally
        {
            budget.Leave(body);
        }

        FlagFailure();
    }

    /// <summary>Sets <see cref="HasFailed"/> instead of throwing for the client's faults.</summary>
    /// <param name="piece">Empty to send only the headers.</param>
    public async Task WriteAsync(ReadOnlyMemory<byte> piece)
    {
        if (_aborted.IsCancellationRequested)
        {
            HasFailed = true;
            return;
        }

        var write = piece.IsEmpty ? Client.FlushAsync(_aborted) : Client.WriteAsync(piece, _aborted).AsTask();
        await write.WaitAsync(idleTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!write.IsCompletedSuccessfully)
        {
            HasFailed = true;
            request.Http.Abort();
            await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void FlagFailure() => request.Fail(HasFailed ? ResponseFlag.DC : ResponseFlag.None);
}
