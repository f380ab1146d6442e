namespace Konsul.Mesh.Server.Authorization;

/// <summary>The tokens of the primary datacenter, which reach a secondary with a delay.</summary>
internal interface IPrimaryTokens
{
    /// <summary>Returns once the token is in this server's state, or is known not to be on its way there.</summary>
    /// <exception cref="Api.Errors.ApiException">500: neither is the case in time.</exception>
    Task WaitForAsync(string secret, CancellationToken cancellation);
}
