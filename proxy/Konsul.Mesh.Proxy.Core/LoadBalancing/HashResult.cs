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
            response.Append("Set-Cookie", cookie!);
        }
    }
}
