using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.HttpRules;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>Envoy's HeaderValueOption.</summary>
internal readonly record struct HeaderOption(HeaderField Field, HeaderOption.Actions Action)
{
    /// <summary>With the numbers of Envoy's HeaderAppendAction.</summary>
    public enum Actions
    {
        Append,
        AddIfAbsent,
        Overwrite,
        OverwriteIfExists,
    }

    public void ApplyTo(IHeaderEditor headers)
    {
        if (Action == (headers.Header(Field.Name).Count > 0 ? Actions.AddIfAbsent : Actions.OverwriteIfExists))
            return;
        if (Action != Actions.Append)
            headers.Remove(Field.Name);
        headers.Append(Field.Name, Field.Value);
    }
}
