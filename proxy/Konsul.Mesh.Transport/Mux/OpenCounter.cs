using System.Security.Cryptography;

namespace Konsul.Mesh.Transport.Mux;

/// <summary>
/// Counts the streams that a link has opened in the present round trip (docs/internals/kmux.md, "Canceled streams").
/// </summary>
/// <remarks>
/// The stream limit bounds a client's work per round trip only if it waits for its responses. One that resets its streams gets their slots
/// back at once (rapid reset, CVE-2023-44487). Both ends therefore count opened streams, and end the round with a PING. Its reply echoes a
/// random nonce, which proves that the peer has read everything up to the PING.
/// </remarks>
internal sealed class OpenCounter
{
    private const int PingAfter = MuxLimits.MinStreams / 2;

    /// <summary>That of the unanswered PING; 0 if there is none.</summary>
    private int _nonce;

    public int Count { get; private set; }

    /// <returns>A PING to send, or null.</returns>
    public MuxFrame? Add()
    {
        if (++Count < PingAfter || _nonce != 0)
        {
            return null;
        }

        _nonce = RandomNumberGenerator.GetInt32(1, int.MaxValue);
        return new MuxFrame(MuxFrameType.Ping, 0, 0, (ushort)(_nonce >> 16), (ushort)_nonce);
    }

    /// <returns>Whether the reply ends the round.</returns>
    public bool TryEndRound(in MuxFrame reply)
    {
        if (_nonce == 0 || reply.Nonce != _nonce)
        {
            return false;
        }

        (_nonce, Count) = (0, 0);
        return true;
    }
}
