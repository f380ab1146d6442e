using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>
/// Tests a client's credentials before anyone logs in, by redeeming a code that does not exist. Most providers look at the client first.
/// Each test shows as a failed request in the provider's log, so it runs only when a method is written.
/// </summary>
internal sealed class ClientProbe(IDataCipher cipher, TimeProvider time)
{
    /// <returns>Null unless the method is of type <c>oidc</c> and its provider rejects the client.</returns>
    public async Task<AuthMethodWarning?> RunAsync(AclAuthMethod method)
    {
        if (method.Type != AuthMethodTypes.Oidc)
            return null;
        var config = OidcConfig.Parse(method.Config);
        try
        {
            var provider = new OidcProvider(await RemoteKeys.FetchAsync(config.Provider, time));
            using var client = new ProviderClient(method, config, provider, cipher, time);
            var state = LoginState.For(new OidcRequest()) with { RedirectUri = config.AllowedRedirectUris[0] };
            var answer = await client.RedeemCodeAsync("konsul-mesh-client-test", state);
            return !answer.RejectsClient ? null : new AuthMethodWarning(
                $"The provider rejects the client ID or secret ({answer.Explanation}).", "Nobody can log in until they are corrected.");
        }
        catch (IdentityProviderException)
        {
            // The provider's health is for konsulctl check to report.
            return null;
        }
    }
}
