using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// How a proxy learns the roots that its node agent trusts. The agent's gRPC port is on loopback, but it leads to a remote server, which
/// the proxy must not trust on first use. So the proxy sends <see cref="Question"/> in place of a TLS handshake. An agent answers with
/// <see cref="Heading"/> and its roots in PEM. A server takes the question for a bad handshake, and closes the connection.
/// </summary>
internal static class NodeAgentRoots
{
    private const string Question = "KONSUL ROOTS?\n";
    private const string Heading = "KONSUL ROOTS\n";
    private const int MaxAnswerBytes = 64 * 1024;

    /// <summary>The length of the question. No TLS client sends less before it waits.</summary>
    public static int OpeningBytes => Question.Length;

    public static bool IsQuestion(ReadOnlySpan<byte> opening) => Ascii.Equals(opening, Question);

    /// <param name="roots">Null while the agent has none.</param>
    public static byte[] Answer(TrustBundle? roots) => Encoding.ASCII.GetBytes(Heading + (roots is null ? "" : RootsFile.ToPem(roots)));

    /// <returns>Null if the other side is not a node agent.</returns>
    /// <exception cref="InvalidDataException">It is one, but it has no usable roots.</exception>
    public static async Task<TrustBundle?> AskAsync(Stream connection, CancellationToken cancellation)
    {
        await connection.WriteAsync(Encoding.ASCII.GetBytes(Question), cancellation);
        var heading = new byte[Heading.Length];
        try
        {
            await connection.ReadExactlyAsync(heading, cancellation);
        }
        catch (IOException)
        {
            return null;
        }

        if (!Ascii.Equals(heading, Heading))
        {
            return null;
        }

        var pem = new byte[MaxAnswerBytes];
        var length = await connection.ReadAtLeastAsync(pem, pem.Length, throwOnEndOfStream: false, cancellation);
        try
        {
            return length > 0
                ? RootsFile.Parse(Encoding.ASCII.GetString(pem, 0, length))
                : throw new InvalidDataException("The node agent has not verified a server yet.");
        }
        catch (CryptographicException e)
        {
            throw new InvalidDataException($"The node agent's roots are malformed: {e.Message}", e);
        }
    }
}
