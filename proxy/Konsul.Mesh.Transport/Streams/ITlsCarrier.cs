namespace Konsul.Mesh.Transport.Streams;

/// <summary>A connection that accounts for the memory of the <see cref="TlsStream"/> that it carries.</summary>
internal interface ITlsCarrier
{
    void OnSecured();

    /// <summary>Awaited after each large read, before TLS copies the data into buffers of its own.</summary>
    ValueTask WaitForRoomAsync(CancellationToken cancellation);
}
