using System.Net.Http.Headers;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>Edits the headers of an outgoing <see cref="HttpRequestMessage"/>.</summary>
internal sealed class HttpHeadersEditor(HttpRequestHeaders headers) : IHeaderEditor
{
    public StringValues Header(string name) => headers.NonValidated.TryGetValues(name, out var values) ? new([.. values]) : default;

    public void Append(string name, string value) => headers.TryAddWithoutValidation(name, value);

    public void Remove(string name)
    {
        // Remove throws for a content header's name.
        if (headers.NonValidated.Contains(name))
        {
            headers.Remove(name);
        }
    }

    public void RemoveLookalikes(string name)
    {
        while (FindLookalike(name) is { } other)
        {
            headers.Remove(other);
        }
    }

    private string? FindLookalike(string name)
    {
        foreach (var (other, _) in headers.NonValidated)
        {
            if (HeaderRules.IsLookalike(other, name))
            {
                return other;
            }
        }

        return null;
    }
}
