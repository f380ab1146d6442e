using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Ca.Import;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Issuers;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// Consul's <c>/v1/connect/ca/configuration</c>, and <c>/v1/connect/ca/rotation</c> to inspect (GET), start (PUT) or abort (DELETE) a
/// rotation.
/// </summary>
internal sealed class CaEndpoints(
    ReplicatedState state, RootPublisher roots, CaChanges changes, IssuerChoice issuers, BundlePropagation propagation, CaSettings options,
    TimeProvider time) : IEndpoints
{
    private const string KeyChanged = "the key of the configuration changed";
    private static readonly TimeSpan ShortestLeaf = TimeSpan.FromHours(1);
    private readonly RotationStatusReader _rotation = new();

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/connect/ca/configuration")
            .Get(RouteRule.Read(AclResource.Operator), ConfigurationAsync).Put(RouteRule.Write(AclResource.Operator), ConfigureAsync),
        new ApiRoute("/v1/connect/ca/rotation")
            .Get(RouteRule.Read(AclResource.Operator), RotationAsync).Put(RouteRule.Write(AclResource.Operator), RotateAsync)
            .Delete(RouteRule.Write(AclResource.Operator), AbortAsync),
    ];

    private CaSettings Settings => options.With(state.View.Ca?.Config);

    private VaultSettings? Vault => (issuers.Current as VaultIssuer)?.Settings;

    private CaTable Ca => state.View.Ca ?? throw ApiException.Failed("The CA is not ready yet");

    private async Task ConfigurationAsync(ApiContext context)
    {
        if (context.Read.Consistency != "stale")
            await state.BarrierAsync(context.Aborted);
        var ca = Ca;
        var vault = Vault;
        await context.JsonAsync(w => RotationResponse.WriteConfiguration(w, Settings, vault, ca));
    }

    /// <summary>Publishes the root first, so that a rejected root leaves the configuration unchanged.</summary>
    private async Task ConfigureAsync(ApiContext context)
    {
        var body = await context.DecodeAsync(CaConfigRequest.Shape);
        await state.BarrierAsync(context.Aborted);
        var (ca, before) = (Ca, Settings);
        var config = body.Replace(ca.Config);
        var wanted = options.With(config);
        Validate(body, wanted);
        var changesKey = body.RootCert.Length == 0 && ChangesKey(body.Config, ca, before, wanted);
        if (body.Provider == CaProviders.Vault || (body.Provider.Length == 0 && Vault is not null))
            await ConfigureVaultAsync(context, body, wanted, changesKey);
        else
            await ConfigureBuiltInAsync(body, wanted, changesKey, context.Aborted);

        await state.ProposeAsync(
            new SetCaConfig { Config = config, LeafCertTtlBefore = before.LeafTtl, Cas = Ca.Revision },
            context.Aborted);
        await context.EmptyAsync();
    }

    private async Task ConfigureBuiltInAsync(CaConfigRequest body, CaSettings wanted, bool changesKey, CancellationToken cancellation)
    {
        if (!body.Vault.IsEmpty)
            throw ApiException.BadRequest($"Config has fields of the vault provider, but Provider is not \"{CaProviders.Vault}\"");
        var imported = NewImport(body, Ca);
        if (Vault is not null)
            await changes.LeaveVaultAsync(imported, wanted, body.ForceWithoutCrossSigning, cancellation);
        else if (imported is not null)
            await changes.ImportAsync(imported, wanted, body.ForceWithoutCrossSigning, cancellation);
        else if (changesKey)
            await changes.RotateAsync(wanted, KeyChanged, body.ForceWithoutCrossSigning, cancellation);
    }

    private async Task ConfigureVaultAsync(ApiContext context, CaConfigRequest body, CaSettings wanted, bool changesKey)
    {
        if (body.RootCert.Length > 0)
            throw new ApiException(409, $"The vault provider would replace an imported CA; set Provider to \"{CaProviders.BuiltIn}\"");
        if (body.Vault.HasIntermediateMount)
            context.Warn("IntermediatePKIPath has no effect: the servers keep the intermediate's key and sign the leaves");

        // A request that names no provider is about the other settings.
        var current = Vault;
        var vault = body.Vault.ApplyTo(current, merges: body.Merge || body.Provider.Length == 0, body.IntermediateCertTtl);
        if (vault != current)
        {
            VaultProviderConfig.Validate(vault);
            await changes.UseVaultAsync(vault, wanted, isForced: changesKey, context.Aborted);
        }
        else if (changesKey)
        {
            await changes.RotateAsync(wanted, KeyChanged, body.ForceWithoutCrossSigning, context.Aborted);
        }
    }

    private static void Validate(CaConfigRequest body, CaSettings wanted)
    {
        if (body.Provider is not ("" or CaProviders.BuiltIn or CaProviders.Vault))
            throw ApiException.BadRequest($"Provider must be \"{CaProviders.BuiltIn}\" or \"{CaProviders.Vault}\"");
        if (body.RootCert.Length > 0 != body.PrivateKey.Length > 0)
            throw ApiException.BadRequest("RootCert and PrivateKey must be set together");
        if (body.PrivateKeyPassword.Length > 0 && body.PrivateKey.Length == 0)
            throw ApiException.BadRequest("PrivateKeyPassword requires PrivateKey");
        if (body.Config.LeafCertTtl < ShortestLeaf)
            throw ApiException.BadRequest($"LeafCertTTL must be at least {ShortestLeaf.TotalHours}h");
        if (!wanted.Key.IsSupported)
            throw ApiException.BadRequest($"PrivateKeyType and PrivateKeyBits must be {KeySpec.Supported}");
        if (wanted.RootTtl < CaSettings.MinRootToLeafTtlRatio * wanted.LeafTtl)
            throw ApiException.BadRequest($"RootCertTTL must be at least {CaSettings.MinRootToLeafTtlRatio} times LeafCertTTL");
    }

    /// <summary>The CA to import; null if the request has none or repeats the active one.</summary>
    private SealedRoot? NewImport(CaConfigRequest body, CaTable ca)
    {
        var active = RootDescription.FromDer(ca.Active.Certificate.Span);
        if (body.RootCert.Length == 0 || body.RootCert.Trim() == active.Pem.Trim())
            return null;
        var imported = roots.Import(ca, body);
        return CaImport.IsSame(imported, CaManager.Sealed(ca)) ? null : imported;
    }

    /// <summary>
    /// Reading the configuration and writing it back starts no rotation, even if an imported root has another kind of key.
    /// </summary>
    private static bool ChangesKey(CaConfig requested, CaTable ca, CaSettings before, CaSettings wanted)
    {
        var active = RootDescription.FromDer(ca.Active.Certificate.Span).Key;
        var asked = requested.PrivateKeyBits is not null || (requested.PrivateKeyType ?? active.Type) != active.Type;
        return asked && wanted.Key != before.Key && wanted.Key != active;
    }

    private async Task RotationAsync(ApiContext context)
    {
        if (context.Read.Consistency != "stale")
            await state.BarrierAsync(context.Aborted);
        var ca = Ca;
        var missing = ca.Rotation is null ? (0, 0) : await propagation.MissingAsync(ca.Index, context.Aborted);
        var status = _rotation.Read(ca, time.GetUtcNow());
        var issuer = IssuerHealth.Read(state.View);
        await context.JsonAsync(w => RotationResponse.WriteRotation(w, ca, status, Settings.PolicyFor(ca.Active), issuer, missing));
    }

    private async Task RotateAsync(ApiContext context)
    {
        var body = (await context.BodyAsync()) is { IsEmpty: false } given
            ? RotationRequest.Shape.Decode(given.Span)
            : new RotationRequest();
        await state.BarrierAsync(context.Aborted);
        var hasExpired = time.GetUtcNow() >= RootDescription.FromDer(Ca.Active.Certificate.Span).NotAfter;
        var id = body.Generate
            ? await changes.GenerateAsync(Settings, body.ForceWithoutCrossSigning || hasExpired, context.Aborted)
            : await changes.RotateAsync(Settings, "an operator asked for it", body.ForceWithoutCrossSigning, context.Aborted);
        await RespondAsync(context, id);
    }

    private async Task AbortAsync(ApiContext context)
    {
        await state.BarrierAsync(context.Aborted);
        await RespondAsync(context, await roots.AbortAsync(context.Aborted));
    }

    private static Task RespondAsync(ApiContext context, string rootId) => context.JsonAsync(w =>
    {
        w.WriteStartObject();
        w.WriteString("RootID", rootId);
        w.WriteEndObject();
    });
}
