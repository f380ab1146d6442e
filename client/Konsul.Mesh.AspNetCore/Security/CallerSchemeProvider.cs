using Microsoft.AspNetCore.Authentication;

namespace Konsul.Mesh.AspNetCore.Security;

/// <summary>
/// Supplies the authentication scheme KonsulMesh when a policy names it, and as the default of an app that has no scheme. That scheme is
/// never listed or added to the app's options, so the app's login pages and its choice of a default stay as they are.
/// </summary>
internal sealed class CallerSchemeProvider(IAuthenticationSchemeProvider inner, AuthenticationOptions options)
    : IAuthenticationSchemeProvider
{
    private const string SuppressAutoDefault = "Microsoft.AspNetCore.Authentication.SuppressAutoDefaultScheme";

    private static readonly AuthenticationScheme Caller = new(CallerClaims.Scheme, displayName: null, typeof(CallerAuthentication));

    private readonly bool _hasAutoDefault = !(AppContext.TryGetSwitch(SuppressAutoDefault, out var isSuppressed) && isSuppressed);

    public async Task<AuthenticationScheme?> GetSchemeAsync(string name) =>
        await inner.GetSchemeAsync(name) ?? (name == CallerClaims.Scheme ? Caller : null);

    public Task<AuthenticationScheme?> GetDefaultAuthenticateSchemeAsync() =>
        OrCallerAsync(inner.GetDefaultAuthenticateSchemeAsync(), options.DefaultAuthenticateScheme);

    public Task<AuthenticationScheme?> GetDefaultChallengeSchemeAsync() =>
        OrCallerAsync(inner.GetDefaultChallengeSchemeAsync(), options.DefaultChallengeScheme);

    public Task<AuthenticationScheme?> GetDefaultForbidSchemeAsync() =>
        OrCallerAsync(inner.GetDefaultForbidSchemeAsync(), options.DefaultForbidScheme ?? options.DefaultChallengeScheme);

    public Task<AuthenticationScheme?> GetDefaultSignInSchemeAsync() => inner.GetDefaultSignInSchemeAsync();

    public Task<AuthenticationScheme?> GetDefaultSignOutSchemeAsync() => inner.GetDefaultSignOutSchemeAsync();

    public Task<IEnumerable<AuthenticationScheme>> GetAllSchemesAsync() => inner.GetAllSchemesAsync();

    public Task<IEnumerable<AuthenticationScheme>> GetRequestHandlerSchemesAsync() => inner.GetRequestHandlerSchemesAsync();

    public void AddScheme(AuthenticationScheme scheme) => inner.AddScheme(scheme);

    public bool TryAddScheme(AuthenticationScheme scheme) => inner.TryAddScheme(scheme);

    public void RemoveScheme(string name) => inner.RemoveScheme(name);

    /// <param name="configured">The name that the app has given this particular default.</param>
    private async Task<AuthenticationScheme?> OrCallerAsync(Task<AuthenticationScheme?> finding, string? configured)
    {
        if (await finding is { } own)
        {
            return own;
        }

        var name = configured ?? options.DefaultScheme;
        var isDefault = name is null ? _hasAutoDefault && !(await inner.GetAllSchemesAsync()).Any() : name == CallerClaims.Scheme;
        return isDefault ? Caller : null;
    }
}
