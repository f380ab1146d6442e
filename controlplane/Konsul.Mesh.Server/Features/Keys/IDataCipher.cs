namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>Envelope encryption for values that are stored in the replicated log.</summary>
internal interface IDataCipher
{
    /// <param name="context">Authenticated but not stored, so that a ciphertext opens only in the place it was made for.</param>
    /// <param name="cancellation">Stops waiting for the first data key to be replicated.</param>
    ValueTask<byte[]> EncryptAsync(ReadOnlyMemory<byte> plaintext, string context, CancellationToken cancellation);

    /// <exception cref="Api.Errors.ApiException">503: this server does not have the key; 500: the ciphertext is damaged.</exception>
    byte[] Decrypt(ReadOnlySpan<byte> ciphertext, string context);

    /// <summary>For a ciphertext that a client presents. The state must be current, or a new data key would count as foreign.</summary>
    /// <returns>Null unless this datacenter made the ciphertext for this context.</returns>
    /// <exception cref="Api.Errors.ApiException">503: this server does not have the key-encryption key.</exception>
    byte[]? TryDecrypt(ReadOnlySpan<byte> ciphertext, string context);
}
