namespace Konsul.Mesh.Model;

/// <summary>The grammars of user-given names, written once. Each check returns null for a good name, else the reason in words.</summary>
public static class Names
{
    public const string DefaultNamespace = "default";

    /// <summary>The catalog service under which servers register, as in Consul.</summary>
    public const string ServerService = "consul";

    /// <summary>In the metadata of a server's <see cref="ServerService"/> instance: the port of its --wan-addr.</summary>
    public const string WanPortKey = "wan_port";

    /// <summary>The host of that port, if it is not the server's node.</summary>
    public const string WanHostKey = "wan_host";

    public const int MaxNameLength = 128;
    public const int MaxIdLength = 255;

    /// <summary>The default node name of a machine or pod.</summary>
    public static string OfHost(string hostName)
    {
        var name = new string([.. hostName.Select(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' ? c : '-')]).Trim('-', '.');
        return name.Length > 0 ? name : "konsul";
    }

    /// <summary>Service, node, namespace and datacenter names: letters, digits, '.', '-', '_', starting and ending with a letter or digit.
    /// The same set is legal in a SPIFFE path segment, so a name never needs escaping on its way into an identity.</summary>
    public static string? CheckName(string? name)
    {
        if (string.IsNullOrEmpty(name))
        {
            return "must not be empty";
        }

        if (name.Length > MaxNameLength)
        {
            return $"must not be longer than {MaxNameLength} characters";
        }

        foreach (var c in name)
        {
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('-' or '_' or '.'))
            {
                return "may contain only letters, digits, '-', '_' and '.'";
            }
        }

        return char.IsAsciiLetterOrDigit(name[0]) && char.IsAsciiLetterOrDigit(name[^1])
            ? null
            : "must start and end with a letter or a digit";
    }

    /// <summary>Whether a name is usable in SNI or a certificate: labels of 1 to 63 characters, 253 in all (RFC 1035).</summary>
    public static bool IsHostName(string name) => name.Length <= 253
        && name.Split('.').All(label => label.Length is > 0 and <= 63 && label.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'));

    /// <summary>Ids of service instances and checks: any printable characters, as Consul allows (Patroni uses '/').</summary>
    public static string? CheckId(string? id)
    {
        if (string.IsNullOrEmpty(id))
        {
            return "must not be empty";
        }

        if (id.Length > MaxIdLength)
        {
            return $"must not be longer than {MaxIdLength} characters";
        }

        foreach (var c in id)
        {
            if (char.IsControl(c))
            {
                return "must not contain control characters";
            }
        }

        return null;
    }
}
