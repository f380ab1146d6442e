using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>
/// Keeps a Vault token valid. Each check looks the token up, so an expired one is reported long before the intermediate needs it.
/// </summary>
internal sealed class VaultLogin(VaultSettings settings)
{
    /// <summary>The token from the last login.</summary>
    private volatile string _loggedIn = "";

    /// <summary>The token's TTL as Vault created it; null unless it is renewable.</summary>
    public TimeSpan? TokenLifetime { get; private set; }

    /// <summary>Gives the client a token that Vault accepts.</summary>
    /// <exception cref="IssuerException">There is none.</exception>
    public async Task AuthenticateAsync(VaultClient vault, CancellationToken cancellation)
    {
        vault.Token = CurrentToken();
        if (vault.Token.Length > 0 && await TryKeepAliveAsync(vault, cancellation))
            return;
        if (settings.AuthMethod is not { } method)
            throw new IssuerException("Vault rejects the token: it has expired, was revoked, or may not read auth/token/lookup-self");
        vault.Token = "";
        _loggedIn = await LogInAsync(vault, method, cancellation);
        vault.Token = _loggedIn;
    }

    private string CurrentToken()
    {
        if (settings.AuthMethod is not null)
            return _loggedIn;
        if (settings.TokenFile.Length == 0)
            return settings.Token;
        var token = LocalFiles.ReadText(settings.TokenFile).Trim();
        return IsToken(token) ? token : throw new IssuerException($"{settings.TokenFile} does not contain one token");
    }

    /// <summary>Renews the token at every check, so that it has its whole TTL ahead when an outage of Vault begins.</summary>
    /// <returns>False if Vault rejects it.</returns>
    private async Task<bool> TryKeepAliveAsync(VaultClient vault, CancellationToken cancellation)
    {
        try
        {
            var response = await vault.SendAsync(["auth", "token", "lookup-self"], settings.Namespace, null, cancellation);
            var isRenewable = VaultClient.Find(response, "data", "renewable")?.ToString() == "true";
            var lifetime = Seconds(response, "creation_ttl");
            TokenLifetime = isRenewable && lifetime > 0 ? TimeSpan.FromSeconds(lifetime) : null;
            if (TokenLifetime is not null)
                await vault.SendAsync(["auth", "token", "renew-self"], settings.Namespace, [], cancellation);
            return true;
        }
        catch (IssuerException e) when (e.Status == HttpStatusCode.Forbidden)
        {
            return false;
        }
    }

    private async Task<string> LogInAsync(VaultClient vault, VaultAuthMethod method, CancellationToken cancellation)
    {
        var body = new JsonObject();
        foreach (var (field, value) in method.LiteralFields())
            body[field] = value;
        foreach (var (field, path) in method.CredentialFiles())
            body[field] = LocalFiles.ReadText(path).Trim();
        var response = await vault.SendAsync(method.LoginPath(), settings.Namespace, body, cancellation);
        var token = VaultClient.Find(response, "auth", "client_token")?.ToString() ?? "";
        return IsToken(token) ? token : throw new IssuerException("Vault's response to the login has no token");
    }

    private static bool IsToken(string text) => text.Length > 0 && VaultSettings.IsHeaderValue(text);

    private static long Seconds(string response, string name) =>
        VaultClient.Find(response, "data", name) is JsonValue value && value.TryGetValue<long>(out var seconds) ? seconds : 0;
}
