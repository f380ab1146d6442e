using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Prepares an auth method for storage: checks its provider, sets its defaults and encrypts its secrets.</summary>
internal sealed class AuthMethodPreparer(IDataCipher cipher, TimeProvider time)
{
    /// <summary>Groups are read only at login, so a person's token must expire.</summary>
    private static readonly TimeSpan DefaultTtlForPeople = TimeSpan.FromHours(1);

    /// <summary>The method as it is to be stored.</summary>
    /// <exception cref="FormatException">The configuration is invalid.</exception>
    /// <exception cref="IdentityProviderException">OIDC discovery fails, or libldap is missing.</exception>
    public Task<AclAuthMethod> PrepareAsync(AclAuthMethod method, AclAuthMethod? old, CancellationToken cancellation) => method.Type switch
    {
        AuthMethodTypes.Jwt => PrepareJwtAsync(method, old),
        AuthMethodTypes.Ldap => PrepareLdapAsync(Expiring(method), old, cancellation),
        AuthMethodTypes.Oidc => PrepareOidcAsync(Expiring(method), old, cancellation),
        _ => Task.FromResult(method),
    };

    private static AclAuthMethod Expiring(AclAuthMethod method) =>
        method.MaxTokenTtl > TimeSpan.Zero ? method : method with { MaxTokenTtl = DefaultTtlForPeople };

    private async Task<AclAuthMethod> PrepareJwtAsync(AclAuthMethod method, AclAuthMethod? old)
    {
        var config = JwtConfig.Parse(method.Config);
        if (config.Remote is not { } remote)
            return method;

        var before = old is null ? null : JwtConfig.Parse(old.Config);
        var isSameIssuer = before?.Remote == remote && before.Rules.Issuer == config.Rules.Issuer;
        if (remote.IsDiscovery && !isSameIssuer)
            config.RequirementsFor(await RemoteKeys.FetchAsync(remote, time));
        return method;
    }

    private async Task<AclAuthMethod> PrepareLdapAsync(AclAuthMethod method, AclAuthMethod? old, CancellationToken cancellation)
    {
        var config = LdapConfig.Parse(method.Config);
        LdapSession.RequireLibrary(config);
        var kept = old is not null && LdapConfig.Parse(old.Config).BindsLike(config) ? old : null;
        return await AuthMethodSecret.BindPassword.SealAsync(method, kept, "URLs, StartTLS, CACert or BindDN", cipher, cancellation);
    }

    private async Task<AclAuthMethod> PrepareOidcAsync(AclAuthMethod method, AclAuthMethod? old, CancellationToken cancellation)
    {
        const string Destination = "OIDCDiscoveryURL, OIDCDiscoveryCACert or OIDCClientID";
        var config = OidcConfig.Parse(method.Config);
        if (config.Assertion is { PemKey: not AuthMethodSecret.Hidden } assertion)
            ClientAssertionConfig.RequireKey(assertion.PemKey);

        // The first encryption stores a data key. It happens here, so that the anonymous start of a login writes nothing.
        await cipher.EncryptAsync(ReadOnlyMemory<byte>.Empty, method.Id, cancellation);

        var kept = old is not null && OidcConfig.Parse(old.Config).AuthenticatesLike(config) ? old : null;
        method = await AuthMethodSecret.ClientSecret.SealAsync(method, kept, Destination, cipher, cancellation);
        method = await AuthMethodSecret.ClientKey.SealAsync(method, kept, Destination, cipher, cancellation);
        if (kept is null)
            new OidcProvider(await RemoteKeys.FetchAsync(config.Provider, time)).RequireCodeFlow();
        return method;
    }
}
