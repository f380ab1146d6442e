using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// After a failover, rotates to the kind of root that this datacenter's role needs: a primary's may sign for every datacenter, and a
/// secondary's only for its own. Every step follows from the state, so a new leader continues.
/// </summary>
internal sealed class RootRole(ReplicatedState state, PrimaryRole role, RootPublisher publisher, Func<CaSettings> settings)
{
    public static bool IsSecondaryRoot(CaRoot root)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(root.Certificate.Span);
        return AuthorityName.DatacenterOf(certificate) is not null;
    }

    public async Task AlignAsync(CancellationToken cancellation)
    {
        if (state.Log.Status.Role != LogRole.Leader || state.View.Ca is not { } ca || role.Recorded is not { Epoch: > 0 } claim)
            return;
        var isSecondary = claim.Name != role.Own;
        if (ca.Rotation is { } pending)
        {
            if (IsSecondaryRoot(ca.Roots.First(r => r.Id == pending.RootId)) != isSecondary)
                await publisher.AbortAsync(cancellation);
        }
        else if (IsSecondaryRoot(ca.Active) != isSecondary)
        {
            await publisher.PublishAsync(settings(), $"failover to {claim.Name}", force: false, null, cancellation);
        }
        else if (!isSecondary && ca.Roots.Length > 1 && ca.Roots.Skip(1).All(r => r.Datacenter is not null))
        {
            // This datacenter's previous root has been removed, and so every leaf that chains to the former primary has expired too.
            await state.ProposeAsync(new SetRoots { Roots = [ca.Active], Cas = ca.Index }, cancellation);
        }
    }
}
