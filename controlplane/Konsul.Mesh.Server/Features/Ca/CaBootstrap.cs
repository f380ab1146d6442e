using System.Security.Cryptography;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Events;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// Opens the CA from the replicated state or, on the leader of a new cluster, creates it. A server without the key-encryption key fetches
/// it from its peers. The root of a secondary datacenter joins the primary's trust domain and is cross-signed by it.
/// </summary>
internal sealed class CaBootstrap(
    ReplicatedState state, string kekFile, Func<CaSettings> settings, Func<IPrimaryCa?> primaryCa, Func<bool> isAlone,
    Func<CancellationToken, Task<byte[]?>> askOthers, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan AskEvery = TimeSpan.FromMilliseconds(200);
    private string _told = "";

    /// <exception cref="StartupException">The CA's key cannot be opened with the given key-encryption key (65).</exception>
    public async Task OpenAsync(CaManager holder, CancellationToken cancellationToken)
    {
        await WaitForCaAsync(cancellationToken).ConfigureAwait(false);
        var ca = state.View.Ca!;
        var kek = File.Exists(kekFile) ? KeyEncryptionKey.Load(kekFile) : await FetchAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            holder.Open(CertificateAuthority.Open(CaManager.Sealed(ca), kek), ca);
        }
        catch (CryptographicException e)
        {
            // A leader that lost its place while it made the CA has kept a key that opens nothing.
            if (await askOthers(cancellationToken).ConfigureAwait(false) is { } other && TryOpen(ca, other) is { } opened)
            {
                KeyEncryptionKey.Replace(kekFile, other);
                holder.Open(opened, ca);
                return;
            }

            throw new StartupException(
                ExitCode.BadFile, $"cannot decrypt the CA key with the key-encryption key in {kekFile}: {e.Message}", e);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(kek);
        }
    }

    private static CertificateAuthority? TryOpen(CaTable ca, byte[] kek)
    {
        try
        {
            return CertificateAuthority.Open(CaManager.Sealed(ca), kek);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    private async Task WaitForCaAsync(CancellationToken cancellationToken)
    {
        while (state.View.Ca is null)
        {
            using var watch = state.Watch(Topic.CaRoots);
            if (state.View.Ca is not null)
                return;
            if (state.Log.Status.Role != LogRole.Leader || !await TryCreateAsync(cancellationToken).ConfigureAwait(false))
                await watch.WaitAsync(AskEvery, time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Without a key there is no use in going on: it is asked for until somebody gives it.</summary>
    private async Task<byte[]> FetchAsync(CancellationToken cancellationToken)
    {
        var said = false;
        while (true)
        {
            if (await askOthers(cancellationToken).ConfigureAwait(false) is { } kek)
            {
                KeyEncryptionKey.Replace(kekFile, kek);
                return kek;
            }

            if (isAlone())
                throw NoKey();
            if (!said)
                log.LogWarning("CA key-encryption key {File} not found; requesting it from the other servers", kekFile);
            said = true;
            await Task.Delay(AskEvery, time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Nobody can be asked: alone, or on an etcd, where servers need the CA to authenticate each other.</summary>
    private StartupException NoKey() => new(
        ExitCode.BadFile,
        $"CA key-encryption key {kekFile} not found: copy it from the server that created the CA, or set --ca-kek-file");

    private async Task<bool> TryCreateAsync(CancellationToken cancellationToken)
    {
        try
        {
            await CreateAsync(cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (ApiException e)
        {
            // The leadership went to another server, which makes it; or the primary datacenter does not answer yet.
            if (primaryCa() is not null && _told != e.Message)
                log.LogWarning("Cannot initialize the CA yet: {Reason}", e.Message);
            _told = e.Message;
            return false;
        }
    }

    private async Task CreateAsync(CancellationToken cancellationToken)
    {
        var primary = primaryCa();
        var trust = primary is null ? null : await primary.GetTrustAsync(cancellationToken).ConfigureAwait(false);
        var kek = KeyEncryptionKey.LoadOrCreate(kekFile);
        var now = time.GetUtcNow();
        var made = CertificateAuthority.CreateRoot(
            trust?.ClusterId ?? Guid.NewGuid(), kek, now, settings().RootTtl, datacenter: primary?.Datacenter);
        CryptographicOperations.ZeroMemory(kek);
        var description = RootDescription.FromDer(made.Certificate.Span);
        var root = new CaRoot
        {
            Id = description.Id,
            Name = description.Name,
            Certificate = made.Certificate,
            SealedKey = made.Key,
            Active = true,
            CreatedAt = now,
            CrossSigned = primary is null ? null : await primary.CrossSignAsync(made.Certificate, cancellationToken).ConfigureAwait(false),
        };
        var result = await state.TryProposeAsync(
            new InitializeCa
            {
                ClusterId = made.ClusterId,
                Roots = [root, .. trust?.ToRoots(primary!.Primary, now) ?? []],
            },
            cancellationToken).ConfigureAwait(false);
        if (result.Success)
            log.LogInformation("Initialized the CA for trust domain {TrustDomain} with root {RootId}", made.TrustDomain, root.Id);
        else if (result.Failure != ApplyFailure.Conflict)
            throw new InvalidOperationException(result.Reason);
    }
}
