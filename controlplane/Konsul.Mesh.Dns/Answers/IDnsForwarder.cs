namespace Konsul.Mesh.Dns.Answers;

/// <summary>Resolves queries in place of the local state, as a node agent does through a server.</summary>
public interface IDnsForwarder
{
    /// <param name="query">A whole, well-formed message.</param>
    /// <param name="udp">Whether the response must fit a datagram.</param>
    /// <param name="local">The response from the local state; null if that has no records.</param>
    /// <returns>A whole message; null for SERVFAIL.</returns>
    Task<byte[]?> ForwardAsync(byte[] query, bool udp, Func<byte[]?> local);
}
