using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>The hash of a request.</summary>
/// <param name="Value">Null when no rule found anything.</param>
/// <param name="Cookies">The Set-Cookie values of the cookies that were generated for it.</param>
internal readonly record struct HashResult(ulong? Value, StringValues Cookies)
{
    public void SetCookies(IHeaderEditor response)
    {
        foreach (var cookie in Cookies)
        {
            // A terminating gateway picks the instance by a cookie of its own, which must be the one that the client keeps.
            if (!response.Header("Set-Cookie").Any(other => IsFromSameRule(cookie!, other!)))
            {
                response.Append("Set-Cookie", cookie!);
            }
        }
    }

    private static bool IsFromSameRule(ReadOnlySpan<char> own, ReadOnlySpan<char> other) =>
        own.Length == other.Length && other.StartsWith(own[..(own.IndexOf('=') + 1)]) && other.EndsWith(own[own.IndexOf(';')..]);
}
