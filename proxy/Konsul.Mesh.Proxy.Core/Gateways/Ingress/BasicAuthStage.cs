using System.Buffers.Text;
using System.Net;
using System.Text;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>Checks a request's user name and password (RFC 7617), and keeps them from the app.</summary>
internal sealed class BasicAuthStage(PasswordVerifier verify, TimeProvider time)
{
    private const string Header = "Authorization";
    private const string Scheme = "Basic ";

    /// <summary>For the 255 bytes that htpasswd allows in a name and in a password. The work of SHA-crypt grows with the length.</summary>
    private const int MaxEncodedLength = 684;

    private static readonly LocalReply NoUsers = LocalReply.Unavailable(ResponseFlag.INT, "the password file is not loaded");

    private static readonly LocalReply TooManyChecks =
        new(StatusCodes.Status429TooManyRequests, ResponseFlag.RL, "too many password checks are waiting")
        {
            Headers = [new("Retry-After", "1")],
        };

    private readonly PasswordQueue _queue = new(time);

    /// <returns>Null if the request may go on.</returns>
    public async PooledTask<LocalReply?> AuthenticateAsync(ProxyRequest request, BasicAuthModel settings)
    {
        if (!settings.Users.IsLoaded)
            return NoUsers;
        if (CredentialsOf(request) is not { } credentials || Array.IndexOf(credentials, (byte)':') is not (> 0 and var colon))
            return Unauthorized(settings);

        var users = settings.Users.Current;
        var user = Encoding.UTF8.GetString(credentials, 0, colon);
        var fingerprint = users.FingerprintOf(credentials);
        if (!users.HasProven(user, fingerprint))
        {
            var (password, client, loop) = (credentials[(colon + 1)..], request.Client ?? IPAddress.None, EventLoop.Current);
            var isValid = await _queue.RunAsync(client, fingerprint, () => Prove(users, user, password, fingerprint), request.Aborted);
            await new LoopSwitch(loop);
            if (isValid != true)
                return isValid is null ? TooManyChecks : Unauthorized(settings);
        }

        request.EditHeaders().Remove(Header);
        return null;
    }

    private static LocalReply Unauthorized(BasicAuthModel settings) =>
        new(StatusCodes.Status401Unauthorized, ResponseFlag.INT, "a valid user name and password are required")
        {
            Headers = [new("WWW-Authenticate", settings.Challenge)],
        };

    /// <returns>USER:PASSWORD, or null unless the request has exactly one valid header.</returns>
    private static byte[]? CredentialsOf(ProxyRequest request)
    {
        if (request.Header(Header) is not [{ } value] || !value.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase))
            return null;

        var encoded = value[Scheme.Length..].Trim();
        return encoded.Length <= MaxEncodedLength && Base64.IsValid(encoded) ? Convert.FromBase64String(encoded) : null;
    }

    /// <summary>An unknown user is checked against another's hash, so that the time does not reveal which users exist.</summary>
    private bool Prove(UserList users, string user, byte[] password, byte[] fingerprint)
    {
        // An equal check may have ended just before this one was queued.
        if (users.HasProven(user, fingerprint))
            return true;

        var hashes = users.File.Hashes;
        var isKnown = hashes.TryGetValue(user, out var own);
        var isValid = (own ?? hashes.Values.FirstOrDefault()) is { } hash && verify(password, hash) && isKnown;
        if (isValid)
            users.Remember(user, fingerprint);
        return isValid;
    }
}
