using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>Edits the headers of an <see cref="HttpContext"/>'s request or response.</summary>
internal sealed class HeaderDictionaryEditor(IHeaderDictionary headers) : IHeaderEditor
{
    private bool? _hasUnderscores;

    public StringValues Header(string name) => headers[name];

    public void Append(string name, string value)
    {
        _hasUnderscores = name.Contains('_') ? true : _hasUnderscores;
        headers[name] = StringValues.Concat(headers[name], value);
    }

    public void Remove(string name) => headers.Remove(name);

    public void RemoveLookalikes(string name)
    {
        if (name.Contains('_') || (_hasUnderscores ??= headers.Any(static h => h.Key.Contains('_'))))
        {
            headers.Keys.Where(other => HeaderRules.IsLookalike(other, name)).ToList().ForEach(Remove);
        }
    }
}
