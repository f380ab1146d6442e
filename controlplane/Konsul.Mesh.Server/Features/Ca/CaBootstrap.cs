using System.Security.Cryptography;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Issuers;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Events;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// Opens the CA from the replicated state or, on the leader of a new cluster, creates it. A server without the key-encryption key fetches
/// it from its peers. The root of a secondary datacenter joins the primary's trust domain and is cross-signed by it. With an issuer in its
/// options, a new primary waits for that issuer, so that it never trusts a generated root.
/// </summary>
internal sealed class CaBootstrap(
    ReplicatedState state, Keyring keys, Func<CaSettings> settings, Func<IPrimaryCa?> primaryCa, Func<bool> isAlone,
    PeerKeyLookup queryPeers, IIssuer? issuer, IssuerAdoption adoption, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ElectionWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IssuerRetry = TimeSpan.FromSeconds(2);
    /// <summary>The same for every attempt, because an issuer may offer the intermediate of an earlier one.</summary>
    private readonly Guid _newClusterId = Guid.NewGuid();
    private string _lastLogged = "";
    private KeyEncryptionKey? _firstKey;

    /// <exception cref="StartupException">The CA's key cannot be opened with the given key-encryption key (65).</exception>
    public async Task OpenAsync(CaManager holder, CancellationToken cancellationToken)
    {
        keys.Peers = queryPeers;
        await WaitForCaAsync(cancellationToken);
        var (ca, kek) = await FetchAsync(cancellationToken);
        try
        {
            holder.Open(CertificateAuthority.Open(CaManager.Sealed(ca), kek.Bytes), ca);
        }
        catch (CryptographicException e)
        {
            throw new StartupException(ExitCode.BadFile, $"cannot load the CA key: {e.Message.TrimEnd('.')}", e);
        }
    }

    /// <summary>Opens the CA from the saved state, if the log is replayed and has no leader while this server joins.</summary>
    public async Task<bool> TryOpenWithoutLeaderAsync(CaManager holder, Task joining, CancellationToken cancellationToken)
    {
        while (true)
        {
            await joining.WaitAsync(ElectionWait, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (joining.IsCompleted || cancellationToken.IsCancellationRequested)
                return false;
            if (state.Log.Status is not { Leader.Length: 0 } status || status.AppliedIndex < status.CommitIndex
                || state.View.Ca is not { } ca)
                continue;

            // A server that lost the leader while it joined has only the start of the log, which ends before its own registration.
            if (state.View.Cluster.Server(status.NodeId) is null)
                continue;
            try
            {
                if ((keys.Find(ca) ?? await keys.AcquireAsync(k => k.Opens(ca), cancellationToken)) is not { } kek)
                    return false;
                holder.Open(CertificateAuthority.Open(CaManager.Sealed(ca), kek.Bytes), ca);
                log.LogWarning("No cluster leader: serving only stale reads until there is one");
                return true;
            }
            catch (Exception e) when (e is CryptographicException or StartupException)
            {
                log.LogWarning("Cannot open the CA from the saved state: {Reason}", e.Message);
                return false;
            }
        }
    }

    private async Task WaitForCaAsync(CancellationToken cancellationToken)
    {
        while (state.View.Ca is null)
        {
            using var watch = state.Watch(Topic.CaRoots);
            if (state.View.Ca is not null)
                return;
            if (state.Log.Status.Role != LogRole.Leader || !await TryCreateAsync(cancellationToken))
                await watch.WaitAsync(PollInterval, time, cancellationToken);
        }
    }

    /// <summary>
    /// A server that is new, or that missed a rotation, asks until a peer gives it the key. One with an unrelated key asks once: it may be
    /// a leader that lost its place while it made the CA.
    /// </summary>
    private async Task<(CaTable Ca, KeyEncryptionKey Kek)> FetchAsync(CancellationToken cancellationToken)
    {
        var said = false;
        while (true)
        {
            var view = state.View;
            var (ca, record) = (view.Ca!, DataKeys.Read(view));
            if ((keys.Find(ca) ?? await keys.AcquireAsync(k => k.Opens(ca), cancellationToken)) is { } kek)
                return (ca, kek);
            var missedRotation = keys.Stored.Any(k => record?.RetiredKekIds.Contains(k.Id) == true);
            if (!keys.UsesFile || isAlone() || !(keys.Stored.IsEmpty || missedRotation))
                throw keys.Stored.IsEmpty ? NoKey() : WrongKey(record);
            if (!said)
                log.LogWarning("CA key-encryption key {File} not found; requesting it from the other servers", keys.SourceName);
            said = true;
            await Task.Delay(PollInterval, time, cancellationToken);
        }
    }

    /// <summary>
    /// No peer can supply the key: this server is alone, or on etcd, where servers need the CA to authenticate each other.
    /// </summary>
    private StartupException NoKey() => new(
        ExitCode.BadFile,
        $"CA key-encryption key {keys.SourceName} not found: copy it from the server that created the CA, or set --ca-kek-file");

    private StartupException WrongKey(DataKeys? record) => new(
        ExitCode.BadFile,
        $"cannot decrypt the CA key with the key-encryption key in {keys.SourceName}: "
        + $"it has {string.Join(", ", keys.Stored.Select(k => k.Id))}, but the cluster uses {record?.KekId ?? "a different key"}");

    private async Task<bool> TryCreateAsync(CancellationToken cancellationToken)
    {
        try
        {
            await CreateAsync(cancellationToken);
            return true;
        }
        catch (IssuerException e)
        {
            if (_lastLogged != e.Message)
                log.LogError("Cannot initialize the CA from {Issuer}: {Reason}. Retrying", issuer?.Description, e.Message);
            _lastLogged = e.Message;
            await Task.Delay(IssuerRetry, time, cancellationToken);
            return false;
        }
        catch (ApiException e)
        {
            // Another server is now the leader and will create the CA, or the primary datacenter is not reachable yet.
            if (primaryCa() is not null && _lastLogged != e.Message)
                log.LogWarning("Cannot initialize the CA yet: {Reason}", e.Message);
            _lastLogged = e.Message;
            return false;
        }
    }

    private async Task CreateAsync(CancellationToken cancellationToken)
    {
        var primary = primaryCa();
        var trust = primary is null ? null : await primary.GetTrustAsync(cancellationToken);
        _firstKey ??= await keys.GetOrCreateAsync(cancellationToken);
        var now = time.GetUtcNow();
        var clusterId = trust?.ClusterId ?? _newClusterId;
        var made = primary is null && issuer is not null
            ? await adoption.FetchFirstAsync(issuer, clusterId, settings().Key, _firstKey, cancellationToken)
            : CertificateAuthority.CreateRoot(clusterId, _firstKey.Bytes, now, settings().RootTtl, datacenter: primary?.Datacenter);
        var description = RootDescription.FromDer(made.Certificate.Span);
        var root = new CaRoot
        {
            Id = description.Id,
            Name = description.Name,
            Certificate = made.Certificate,
            SealedKey = made.Key,
            Active = true,
            CreatedAt = now,
            CrossSigned = primary is null ? null : await primary.CrossSignAsync(made.Certificate, cancellationToken),
        };
        var result = await state.TryProposeAsync(
            new InitializeCa
            {
                ClusterId = made.ClusterId,
                Roots = [root, .. trust?.ToRoots(primary!.Primary, now) ?? []],
            },
            cancellationToken);
        if (result.Success)
            log.LogInformation("Initialized the CA for trust domain {TrustDomain} with root {RootId}", made.TrustDomain, root.Id);
        else if (result.Failure != ApplyFailure.Conflict)
            throw new InvalidOperationException(result.Reason);
    }
}
