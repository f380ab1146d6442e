using System.DirectoryServices.Protocols;
using System.Net;
using System.Text;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The binds and searches of one login. Every call blocks.</summary>
internal sealed class LdapSession : IDisposable
{
    /// <summary>The same for an unknown user and a wrong password, so that it does not reveal who exists.</summary>
    public const string InvalidCredentials = "invalid username or password";

    private const int InvalidCredentialsCode = 49;
    private const int MaxGroups = 1000;
    private const string MemberOf = "memberOf";
    private const string Uid = "uid";

    private readonly LdapConnection _connection;
    private readonly LdapConfig _config;

    /// <summary>Does not connect yet.</summary>
    /// <exception cref="IdentityProviderException">libldap is not installed.</exception>
    public LdapSession(int port, LdapConfig config)
    {
        _config = config;
        try
        {
            _connection = new LdapConnection(new LdapDirectoryIdentifier(IPAddress.Loopback.ToString(), port), null, AuthType.Basic);
        }
        catch (Exception e) when (e.GetBaseException() is DllNotFoundException)
        {
            throw new IdentityProviderException(
                "this server lacks the OpenLDAP client library (libldap.so.2 or libldap-2.5.so.0): install it and restart the server");
        }

        // The tunnel enforces the configured timeout.
        (_connection.AutoBind, _connection.Timeout) = (false, TimeSpan.FromMinutes(2));
        _connection.SessionOptions.ProtocolVersion = 3;
        _connection.SessionOptions.ReferralChasing = ReferralChasingOptions.None;
    }

    /// <exception cref="IdentityProviderException">libldap is not installed.</exception>
    public static void RequireLibrary(LdapConfig config) => new LdapSession(port: 1, config).Dispose();

    public void Dispose() => _connection.Dispose();

    /// <returns>The user's name and DN as the directory spells them, and the DNs of the user's groups.</returns>
    /// <exception cref="LoginRefusedException">There is not exactly one such user, or the password is wrong.</exception>
    public (string Name, string Dn, IEnumerable<string> Groups) Authenticate(string bindPassword, string username, string password)
    {
        BindForSearch(bindPassword);
        var filter = $"(&({_config.UserAttribute}={Escape(username)}){_config.UserFilter})";
        var found = Search(_config.UserDn, SearchScope.Subtree, filter, _config.UserAttribute, Uid, MemberOf);
        if (found is not [var user])
            throw new LoginRefusedException(InvalidCredentials, new InvalidOperationException($"{found.Count} entries match the username"));
        try
        {
            _connection.Bind(new NetworkCredential(user.DistinguishedName, password));
        }
        catch (DirectoryException e) when (e is DirectoryOperationException or LdapException { ErrorCode: InvalidCredentialsCode })
        {
            throw new LoginRefusedException(InvalidCredentials, e);
        }

        BindForSearch(bindPassword);
        var names = Values(user, _config.UserAttribute);
        var name = names.FirstOrDefault(n => n.Equals(username, StringComparison.OrdinalIgnoreCase)) ?? names.FirstOrDefault()
            ?? throw new IdentityProviderException($"the LDAP server does not let this auth method read {_config.UserAttribute}");
        return (name, user.DistinguishedName, Groups(user));
    }

    /// <summary>RFC 4515 section 3 lets any byte be escaped.</summary>
    private static string Escape(string value) =>
        string.Concat(Encoding.UTF8.GetBytes(value).Select(b => char.IsAsciiLetterOrDigit((char)b) ? $"{(char)b}" : $"\\{b:x2}"));

    private static string[] Values(SearchResultEntry entry, string attribute) =>
        [.. entry.Attributes[attribute]?.GetValues(typeof(string)).Cast<string>() ?? []];

    private void BindForSearch(string password)
    {
        try
        {
            if (_config.BindDn.Length > 0)
                _connection.Bind(new NetworkCredential(_config.BindDn, password));
        }
        catch (LdapException e) when (e.ErrorCode == InvalidCredentialsCode)
        {
            throw new IdentityProviderException("the LDAP server rejected the auth method's BindDN or BindPassword");
        }
    }

    /// <summary>Breadth first; groups may contain each other.</summary>
    private HashSet<string> Groups(SearchResultEntry user)
    {
        var groups = new HashSet<string>(StringComparer.Ordinal);
        var level = _config.GroupDn.Length == 0 ? Values(user, MemberOf) : SearchGroups([user.DistinguishedName], Values(user, Uid));
        while (level.Where(groups.Add).ToArray() is { Length: > 0 } added)
        {
            if (groups.Count > MaxGroups)
                throw new LoginRefusedException($"the user is in more than {MaxGroups} groups");
            level = !_config.NestedGroups ? [] : _config.GroupDn.Length == 0 ? [.. added.SelectMany(ParentsOf)] : SearchGroups(added, []);
        }

        return groups;
    }

    private string[] SearchGroups(string[] members, string[] uids)
    {
        var terms = members.Select(Escape).Select(dn => $"(member={dn})(uniqueMember={dn})")
            .Concat(uids.Select(uid => $"(memberUid={Escape(uid)})"));

        // 1.1 asks for no attributes (RFC 4511 section 4.5.1.8).
        var found = Search(_config.GroupDn, SearchScope.Subtree, $"(&(|{string.Concat(terms)}){_config.GroupFilter})", "1.1");
        return [.. found.Select(group => group.DistinguishedName)];
    }

    private string[] ParentsOf(string group)
    {
        try
        {
            return [.. Search(group, SearchScope.Base, "(objectClass=*)", MemberOf).SelectMany(entry => Values(entry, MemberOf))];
        }
        catch (DirectoryOperationException e) when (e.Response?.ResultCode is ResultCode.NoSuchObject or ResultCode.Referral)
        {
            return [];
        }
    }

    private List<SearchResultEntry> Search(string baseDn, SearchScope scope, string filter, params string[] attributes)
    {
        var request = new SearchRequest(baseDn, filter, scope, attributes) { SizeLimit = MaxGroups + 1 };
        var response = (SearchResponse)_connection.SendRequest(request);
        return [.. response.Entries.Cast<SearchResultEntry>()];
    }
}
