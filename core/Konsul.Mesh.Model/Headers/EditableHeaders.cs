namespace Konsul.Mesh.Model.Headers;

/// <summary>The headers that routes and gateways may modify.</summary>
public static class EditableHeaders
{
    /// <summary>Framing and hop-by-hop headers. Editing them would allow request smuggling.</summary>
    private static readonly HashSet<string> Framing = new(StringComparer.OrdinalIgnoreCase)
    {
        "connection", "content-length", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade",
    };

    public static bool Contains(string name) => name[0] != ':' && !Framing.Contains(name);
}
