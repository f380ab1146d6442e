using System.Net;
using System.Text.Json;
using Duende.IdentityModel;

namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>A provider's JSON response, whether it is a result or an OAuth error (RFC 6749, section 5.2).</summary>
/// <param name="Body">An object.</param>
internal sealed record ProviderAnswer(HttpStatusCode Status, JsonElement Body)
{
    private const int MaxDescription = 300;

    /// <summary>The error code; empty for a result. Providers differ in the statuses that they send with one.</summary>
    public string Error => Text("error");

    /// <summary>The provider does not accept the client's ID or credentials, as opposed to the user's code.</summary>
    public bool RejectsClient =>
        Status == HttpStatusCode.Unauthorized
        || Error is OidcConstants.TokenErrors.InvalidClient or OidcConstants.TokenErrors.UnauthorizedClient;

    /// <summary>The error in the provider's words.</summary>
    public string Explanation =>
        DisplayText.Of(Text("error_description") is [_, ..] description ? $"{Error}: {description}" : Error, MaxDescription);

    /// <returns>Empty if the member is absent or null.</returns>
    public string Text(string name) => Body.TryGetProperty(name, out var member) ? member.ToString() : "";

    /// <returns>Null unless the member is a positive number of seconds, which some providers send as a string.</returns>
    public TimeSpan? Seconds(string name) =>
        int.TryParse(Text(name), out var seconds) && seconds > 0 ? TimeSpan.FromSeconds(seconds) : null;
}
