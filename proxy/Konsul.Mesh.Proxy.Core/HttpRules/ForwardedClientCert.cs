namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>Parses and extends X-Forwarded-Client-Cert, which has one element per proxy, the nearest last.</summary>
internal static class ForwardedClientCert
{
    /// <summary>The last elements. Read from the right: half a quote of the caller's must not swallow what trusted proxies appended.</summary>
    /// <param name="all">Separated by commas; those within double quotes belong to a value.</param>
    /// <param name="count">At least 1.</param>
    /// <returns>Empty when there are fewer: then the request did not come by all who are trusted.</returns>
    public static string Last(string all, int count)
    {
        var quoted = false;
        for (var i = all.Length - 1; i >= 0; i--)
        {
            if (all[i] == '"' && !IsEscaped(all, i))
            {
                quoted = !quoted;
            }
            else if (all[i] == ',' && !quoted && --count == 0)
            {
                return all[(i + 1)..].Trim();
            }
        }

        return count == 1 && !quoted ? all.Trim() : "";
    }

    public static string Append(string before, string own) => before.Length == 0 ? own : $"{before},{own}";

    private static bool IsEscaped(string text, int at)
    {
        var first = at;
        while (first > 0 && text[first - 1] == '\\')
        {
            first--;
        }

        return (at - first) % 2 == 1;
    }
}
