using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.Cli.Api;

/// <summary>Sends a request with the token that <c>konsulctl login</c> saved, and explains it when that does not work.</summary>
/// <param name="identify">Asks the datacenter that issued a token about it, and throws if that does not know it.</param>
internal sealed class SavedLoginSender(
    IReadOnlyList<Uri> addresses, CliEnvironment environment, Func<SavedLogin, CancellationToken, Task> identify)
{
    private readonly SavedTokens _tokens = new(addresses, environment);
    private bool _hasWarned;

    /// <param name="datacenter">The one that the request names, if any.</param>
    /// <param name="isRepeatable">Whether the request is a read.</param>
    /// <param name="send">Gets the token, or null if there is none.</param>
    public async Task<ApiResponse> SendAsync(
        string? datacenter, bool isRepeatable, Func<string?, Task<ApiResponse>> send, CancellationToken cancellation)
    {
        if (UsableLogin(datacenter) is not { } login)
            return await send(null);
        try
        {
            return await send(login.Token);
        }
        catch (CliException e) when (e.Error.Code == ApiErrorCode.UnknownToken)
        {
            // A new login revokes the token with which a watch is waiting.
            if (isRepeatable && UsableLogin(datacenter) is { } newer && newer.Token != login.Token)
                return await send(newer.Token);
            throw new CliException(e.Code, await WhyUnknownAsync(login, cancellation)) { Error = e.Error };
        }
    }

    /// <summary>A request may go to any of the addresses, so the token must have been saved for all of them.</summary>
    private SavedLogin? UsableLogin(string? datacenter)
    {
        var login = _tokens.Find(datacenter);
        if (login is null || addresses.Except(login.Addresses).FirstOrDefault() is not { } uncovered)
            return login;
        if (!_hasWarned)
        {
            var server = uncovered.GetLeftPart(UriPartial.Authority);
            Renderer.WriteError(
                environment.Error, $"konsulctl: warning: the saved login is not used, as it is not for {server}; run `konsulctl login`\n");
            _hasWarned = true;
        }

        return null;
    }

    private async Task<string> WhyUnknownAsync(SavedLogin login, CancellationToken cancellation)
    {
        try
        {
            await identify(login, cancellation);
            return "the saved login is not valid in the datacenter that handles this request, which for config entries and intentions is "
                + "the primary; log in there with `konsulctl login --datacenter NAME`, and give this command the same --datacenter";
        }
        catch (CliException)
        {
            var command = login.Datacenter is null ? "konsulctl login" : $"konsulctl login --datacenter {login.Datacenter}";
            return $"the saved login has expired or was revoked; run `{command}`";
        }
    }
}
