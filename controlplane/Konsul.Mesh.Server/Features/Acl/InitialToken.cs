using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>
/// Creates the token of <c>--initial-management-token</c>, once for each secret. A deleted token so stays deleted, while an operator who
/// has lost every token can restart a server with a new secret.
/// </summary>
/// <param name="secret">Null if there is none to create.</param>
internal sealed class InitialToken(ReplicatedState state, string? secret, TimeProvider time, ILogger<InitialToken> log)
{
    /// <summary>An empty record for each secret that has been used, by its SHA-256.</summary>
    private static readonly RecordStore<string> Used = new("initial-tokens/", SecurityJson.Default.String);

    private readonly string _hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(secret ?? "")));

    private bool IsUsed => Used.IndexOf(state.View, _hash) > 0;

    /// <summary>
    /// 0.5.0 and earlier created the token at every start and kept no record, so in their data a missing token is a deleted one. Call this
    /// before the server records its security options, which ends that state.
    /// </summary>
    public async Task MigrateAsync(CancellationToken cancellationToken)
    {
        var view = state.View;
        if (secret is not null && view.Acl.BootstrapIndex > 0 && StoredSecurity.Store.IndexOf(view) == 0)
            await Used.SaveAsync(state, "", _hash, cancellationToken);
    }

    /// <summary>Counts as the ACL bootstrap if there has been none.</summary>
    public async Task EnsureAsync(CancellationToken cancellationToken)
    {
        if (secret is null)
            return;

        // Another server may bootstrap or create the same token at any moment, which fails the batch.
        if (!IsUsed && state.View.Acl.TokenBySecret(secret) is null)
        {
            var token = Management(SecretIds.New(), secret, "Initial Management Token", time.GetUtcNow());
            if (!await TryCreateAsync(new BootstrapAcl { Token = token }, cancellationToken))
                await TryCreateAsync(new SetAcl<AclToken> { Record = token, IsNew = true }, cancellationToken);
        }

        if (state.View.Acl.TokenBySecret(secret) is { } existing)
        {
            await Used.SaveAsync(state, "", _hash, cancellationToken);
            log.LogInformation("The initial management token has accessor ID {Accessor}", existing.Id);
        }
        else
        {
            log.LogWarning(
                "The token of --initial-management-token was deleted, and is not created again. Remove the option, or give it a new "
                + "secret to get a new management token");
        }
    }

    public static AclToken Management(string id, string secret, string description, DateTimeOffset now) => new()
    {
        Id = id,
        SecretId = secret,
        Description = description,
        Grants = new AclGrants { Policies = [AclPolicy.GlobalManagementId] },
        CreateTime = now,
    };

    private async Task<bool> TryCreateAsync(Command create, CancellationToken cancellationToken)
    {
        var batch = new Batch { Commands = [Used.Write("", _hash, cas: 0), create] };
        return (await state.TryProposeAsync(batch, cancellationToken)).Success;
    }
}
