using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>The headers of a message, on either data path.</summary>
internal interface IHeaderReader
{
    /// <summary>One value per field line of that name, ignoring case.</summary>
    StringValues Header(string name);

    /// <summary>The values joined by commas, or empty. One value that fits <paramref name="scratch"/> allocates nothing.</summary>
    ReadOnlySpan<char> Peek(string name, Span<char> scratch) => Header(name).ToString();
}
