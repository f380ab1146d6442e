using System.Buffers;
using System.Text;
using Konsul.Mesh.Model.Traffic;

namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>Names the route of a request, such as <c>GET /orders/{id}</c>, without allocating.</summary>
internal static class RouteTemplate
{
    private const int MaxMethodLength = 24;
    private const int MaxNameLength = 48;
    private const string Truncated = "/...";

    /// <summary>As in <c>v1beta2</c>.</summary>
    private const int MaxDigits = 2;

    private static readonly SearchValues<char> NameChars =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~:$*");

    /// <summary>Empty for a malformed request. <paramref name="scratch"/> holds <see cref="RouteLimiter.MaxLength"/> characters.</summary>
    public static ReadOnlySpan<char> Of(string method, ReadOnlySpan<char> path, bool isGrpc, Span<char> scratch)
    {
        if (method.Length > MaxMethodLength || path is not ['/', .. var rest])
        {
            return [];
        }

        method.CopyTo(scratch);
        scratch[method.Length] = ' ';
        var (length, segments) = (method.Length + 1, 0);
        foreach (var segment in rest.Split('/'))
        {
            var name = rest[segment];
            name = name.IndexOf(';') is >= 0 and var parameters ? name[..parameters] : name;
            if (name.ContainsAnyExcept(NameChars) || (!isGrpc && IsId(name)))
            {
                name = RouteLimiter.Id;
            }

            if (++segments == RouteLimiter.MaxSegments || length + 1 + name.Length + Truncated.Length > scratch.Length)
            {
                Truncated.CopyTo(scratch[length..]);
                return scratch[..(length + Truncated.Length)];
            }

            scratch[length++] = '/';
            name.CopyTo(scratch[length..]);
            length += name.Length;
        }

        return scratch[..length];
    }

    private static bool IsId(ReadOnlySpan<char> name)
    {
        var digits = 0;
        foreach (var c in name)
        {
            digits += char.IsAsciiDigit(c) ? 1 : 0;
        }

        return name.Length > MaxNameLength || digits > MaxDigits || (digits > 0 && digits == name.Length);
    }
}
