using System.Net.Http.Headers;
using System.Runtime.InteropServices;

namespace Konsul.Mesh.Http.Messages;

/// <summary>
/// The header fields of a message, one entry per line and in order. Unlike <see cref="HttpHeaders"/>, it does not validate, look up or
/// group the names, which a proxy would pay for on every field.
/// </summary>
public sealed class FieldList(int capacity) : List<HeaderField>(capacity)
{
    /// <summary>The headers of a message and of its content.</summary>
    public static FieldList Of(HttpHeaders headers, HttpContent? content)
    {
        var fields = new FieldList(0);
        fields.Add(headers);
        if (content is not null)
        {
            fields.Add(content.Headers);
        }

        return fields;
    }

    public Span<HeaderField> AsSpan() => CollectionsMarshal.AsSpan(this);

    public void Add(string name, string value) => Add(new HeaderField(name, value));

    /// <returns>The values of that name joined by commas; null if there is none.</returns>
    public string? ValueOf(string name)
    {
        string? found = null;
        foreach (var field in AsSpan())
        {
            if (HttpSyntax.IsSameName(field.Name, name))
            {
                found = found is null ? field.Value : $"{found}, {field.Value}";
            }
        }

        return found;
    }

    public bool Contains(string name) => IndexOf(name) >= 0;

    public void Remove(string name)
    {
        while (IndexOf(name) is >= 0 and var index)
        {
            RemoveAt(index);
        }
    }

    public void Set(string name, string value)
    {
        Remove(name);
        Add(name, value);
    }

    private int IndexOf(string name)
    {
        var fields = AsSpan();
        var index = fields.Length - 1;
        while (index >= 0 && !HttpSyntax.IsSameName(fields[index].Name, name))
        {
            index--;
        }

        return index;
    }

    private void Add(HttpHeaders headers)
    {
        foreach (var (name, values) in headers.NonValidated)
        {
            if (values.Count > 1 && HttpSyntax.IsSameName(name, "Cookie"))
            {
                // RFC 9113 section 8.2.3.
                Add(name, string.Join("; ", values));
                continue;
            }

            foreach (var value in values)
            {
                Add(name, value);
            }
        }
    }
}
