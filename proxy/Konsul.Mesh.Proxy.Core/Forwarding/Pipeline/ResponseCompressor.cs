using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>Limits the responses that keep a <see cref="GzipWriter"/> while they wait for the app or the client. Thread-safe.</summary>
/// <param name="budget">Must have room for the state of all those encoders together.</param>
internal sealed class ResponseCompressor(BufferBudget budget)
{
    /// <summary>Further responses pass as they are.</summary>
    public const int MaxConcurrent = 64;

    private int _open;

    /// <summary>If it succeeds, <see cref="Leave"/> must follow.</summary>
    public bool TryEnter()
    {
        var open = Interlocked.Increment(ref _open);
        if (open <= MaxConcurrent && budget.HasRoomFor((long)open * GzipWriter.StateBytes))
        {
            return true;
        }

        Leave();
        return false;
    }

    public void Leave() => Interlocked.Decrement(ref _open);
}
