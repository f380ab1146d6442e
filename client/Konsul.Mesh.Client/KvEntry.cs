using System.Text;

namespace Konsul.Mesh.Client;

internal sealed record KvEntry(string Key, byte[] Value, string? Session, ulong ModifyIndex)
{
    public string Text => Encoding.UTF8.GetString(Value);

    public static List<KvEntry> ListOf(ApiResponse response) => response.ReadList(
        entry => new KvEntry(
            entry.GetProperty(nameof(Key)).GetString() ?? "",
            Convert.FromBase64String(entry.GetProperty(nameof(Value)).GetString() ?? ""),
            entry.TryGetProperty(nameof(Session), out var session) && session.GetString() is { Length: > 0 } id ? id : null,
            entry.GetProperty(nameof(ModifyIndex)).GetUInt64()),
        "key:read");
}
