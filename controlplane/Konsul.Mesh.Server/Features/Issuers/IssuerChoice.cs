using System.Text.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>Which issuer this server uses: the one in its options, or else a Vault that was configured through the API.</summary>
internal sealed class IssuerChoice(ReplicatedState state, IssuerSettings options, IDataCipher cipher)
{
    private const string CipherContext = "ca/vault";

    /// <summary>Encrypted <see cref="VaultSettings"/>.</summary>
    private static readonly RecordStore<byte[]> StoredVault =
        new("ca/vault", IssuersJson.Default.ByteArray, secret: true) { Importance = WritePriority.Essential };

    /// <summary>Kept until the record changes, because it holds the token of its login.</summary>
    private volatile Decrypted? _stored;

    public IIssuer? FromOptions { get; } = Create(options);

    public IIssuer? Current => FromOptions ?? FromApi();

    /// <summary>Also true on a server that lacks the options of the others.</summary>
    public bool HasIssuer =>
        FromOptions is not null || StoredVault.IndexOf(state.View) != 0 || IssuerStatus.Store.IndexOf(state.View) != 0;

    public async Task StoreAsync(VaultSettings vault, CancellationToken cancellation)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(vault, IssuersJson.Default.VaultSettings);
        await state.ProposeAsync(StoredVault.Write(await cipher.EncryptAsync(json, CipherContext, cancellation)), cancellation);
    }

    /// <summary>Records the result of a check. It adds nothing to the log if that is unchanged.</summary>
    public Task ReportAsync(IssuerStatus status, CancellationToken cancellation) =>
        IssuerStatus.Store.SaveAsync(state, status, "", cancellation);

    /// <summary>Ends the use of an issuer, unless a server's options name one.</summary>
    public async Task ForgetAsync(CancellationToken cancellation)
    {
        if (StoredVault.IndexOf(state.View) != 0)
            await state.ProposeAsync(StoredVault.Delete(""), cancellation);
        await ClearStatusAsync(cancellation);
    }

    public async Task ClearStatusAsync(CancellationToken cancellation)
    {
        if (IssuerStatus.Store.IndexOf(state.View) != 0)
            await state.ProposeAsync(IssuerStatus.Store.Delete(""), cancellation);
    }

    private static IIssuer? Create(IssuerSettings options) => options switch
    {
        { Vault: { } vault } => new VaultIssuer(vault),
        { CertificatePaths.IsEmpty: false } => new FileIssuer(options),
        _ => null,
    };

    private VaultIssuer? FromApi()
    {
        if (StoredVault.Read(state.View) is not { } ciphertext)
            return null;
        if (_stored is { } known && known.Ciphertext.AsSpan().SequenceEqual(ciphertext))
            return known.Issuer;
        var settings = JsonSerializer.Deserialize(cipher.Decrypt(ciphertext, CipherContext), IssuersJson.Default.VaultSettings)!;
        var issuer = new VaultIssuer(settings);
        _stored = new Decrypted(ciphertext, issuer);
        return issuer;
    }

    private sealed record Decrypted(byte[] Ciphertext, VaultIssuer Issuer);
}
