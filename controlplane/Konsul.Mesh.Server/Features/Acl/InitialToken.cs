using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Acl;

/// <summary>Stores the configured initial management token in the cluster.</summary>
internal sealed class InitialToken(ReplicatedState state, AclSettings settings, TimeProvider time, ILogger<InitialToken> log)
{
    /// <summary>Does nothing if a token with that secret exists. Counts as the ACL bootstrap if there has been none.</summary>
    public async Task EnsureAsync(CancellationToken cancellationToken)
    {
        if (!settings.Enabled || settings.InitialToken is not { } secret || state.View.Acl.TokenBySecret(secret) is not null)
            return;
        var token = Management(SecretIds.New(), secret, "Initial Management Token", time.GetUtcNow());
        var first = await state.TryProposeAsync(new BootstrapAcl { Token = token }, cancellationToken);
        if (first.Failure == ApplyFailure.Conflict)
            await state.TryProposeAsync(new SetAcl<AclToken> { Record = token, IsNew = true }, cancellationToken);

        // Another server may have created a token with the same secret first.
        log.LogInformation("The initial management token has accessor ID {Accessor}", state.View.Acl.TokenBySecret(secret)?.Id);
    }

    public static AclToken Management(string id, string secret, string description, DateTimeOffset now) => new()
    {
        Id = id,
        SecretId = secret,
        Description = description,
        Grants = new AclGrants { Policies = [AclPolicy.GlobalManagementId] },
        CreateTime = now,
    };
}
