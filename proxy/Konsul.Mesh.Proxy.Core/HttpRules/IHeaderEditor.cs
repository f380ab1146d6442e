namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>Edits the headers of a message, on either data path.</summary>
internal interface IHeaderEditor : IHeaderReader
{
    void Append(string name, string value);

    /// <summary>Allocates nothing on the fast path.</summary>
    void Append(string name, ReadOnlySpan<char> value) => Append(name, value.ToString());

    void Remove(string name);

    /// <summary>Removes other spellings of the name that swap '_' and '-', which some apps treat as the same header.</summary>
    void RemoveLookalikes(string name);
}
