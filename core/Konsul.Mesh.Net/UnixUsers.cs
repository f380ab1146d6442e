using System.Globalization;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Konsul.Mesh.Net;

/// <summary>The system's user database, which may ask a directory server. Keep these calls off the event loops.</summary>
[SupportedOSPlatform("linux")]
public static unsafe partial class UnixUsers
{
    private const int TextBytes = 16 << 10;

    /// <param name="user">A name, or a number that needs no entry in the database.</param>
    /// <returns>Null if there is no such user.</returns>
    public static uint? FindId(string user)
    {
        if (uint.TryParse(user, NumberStyles.None, CultureInfo.InvariantCulture, out var id))
            return id;
        var text = stackalloc byte[TextBytes];
        var error = GetByName(user, out var entry, text, TextBytes, out var found);
        return error == 0 && found != 0 ? entry.Id : null;
    }

    /// <summary>The user's name, or else its number.</summary>
    public static string NameOf(uint id)
    {
        var text = stackalloc byte[TextBytes];
        var error = GetById(id, out var entry, text, TextBytes, out var found);
        return error == 0 && found != 0 ? Marshal.PtrToStringUTF8(entry.Name)! : id.ToString(CultureInfo.InvariantCulture);
    }

    [LibraryImport("libc", EntryPoint = "getpwnam_r", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int GetByName(string name, out Entry entry, byte* text, nuint length, out nint found);

    [LibraryImport("libc", EntryPoint = "getpwuid_r")]
    private static partial int GetById(uint id, out Entry entry, byte* text, nuint length, out nint found);

    /// <summary>struct passwd.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Entry(nint Name, nint Password, uint Id, uint Group, nint Comment, nint Home, nint Shell);
}
