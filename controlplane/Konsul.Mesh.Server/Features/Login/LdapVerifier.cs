using System.DirectoryServices.Protocols;
using System.Formats.Asn1;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json.Nodes;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Verifies a username and password on the first LDAP server that responds.</summary>
internal sealed class LdapVerifier(TimeProvider time, ILogger log)
{
    /// <summary>Each login holds a thread.</summary>
    private const int MaxConcurrentLogins = 128;
    private const int MaxLength = 1024;

    private int _active;

    /// <summary>A sample identity with every field that binding rules can use.</summary>
    public static JsonObject Sample() => Identity("x", "cn=x", ["cn=x"]);

    /// <exception cref="LoginRefusedException">The username or the password is wrong.</exception>
    /// <exception cref="IdentityProviderException">No server gave a verdict.</exception>
    public async Task<JsonObject> VerifyAsync(
        LdapConfig config, string bindPassword, string username, string password, CancellationToken cancellation)
    {
        // A bind without a password succeeds as anonymous (RFC 4513 section 5.1.2), and libldap's strings end at a NUL.
        if (username.Length == 0 || password.Length == 0)
            throw new LoginRefusedException("a username and a password are required");
        if (username.Length > MaxLength || password.Length > MaxLength || (username + password).Contains('\0', StringComparison.Ordinal))
            throw new LoginRefusedException(LdapSession.InvalidCredentials);

        JsonObject Authenticate(int port)
        {
            using var session = new LdapSession(port, config);
            var (name, dn, groups) = session.Authenticate(bindPassword, username, password);
            return Identity(name, dn, groups);
        }

        try
        {
            if (Interlocked.Increment(ref _active) > MaxConcurrentLogins)
                throw new IdentityProviderException("too many LDAP logins are in progress");
            foreach (var url in config.Urls)
            {
                if (await TryAsync(url, config, Authenticate, cancellation) is { } identity)
                    return identity;
            }

            throw new IdentityProviderException("no LDAP server completed the request; see the server log");
        }
        finally
        {
            Interlocked.Decrement(ref _active);
        }
    }

    private static JsonObject Identity(string name, string dn, IEnumerable<string> groups) => new()
    {
        ["user"] = new JsonObject { ["name"] = name, ["dn"] = DistinguishedName.Normalize(dn) ?? dn },
        ["groups"] = new JsonArray([.. groups.Select(group => DistinguishedName.Normalize(group) ?? group)]),
    };

    private async Task<JsonObject?> TryAsync(Uri url, LdapConfig config, Func<int, JsonObject> session, CancellationToken cancellation)
    {
        using var deadline = new Deadline(config.Timeout, time, cancellation);
        try
        {
            return await LdapTunnel.RunAsync(url, config, session, deadline.Token);
        }
        catch (Exception e) when (e is DirectoryException or SocketException or IOException or AuthenticationException
            or AsnContentException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            var reason = deadline.HasExpired
                ? $"no response within {DurationText.Format(config.Timeout)}"
                : TlsFailure.ReasonOf(e);
            log.LogWarning("Request to LDAP server {Url} failed: {Reason}", url, reason);
            return null;
        }
    }
}
