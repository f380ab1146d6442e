using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Identity;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>A <see cref="BasicAuthentication"/>, compiled.</summary>
internal sealed class BasicAuthModel(BasicAuthentication settings, FileSecrets files)
{
    /// <summary>The file may not exist yet.</summary>
    public FileSecret<UserList> Users { get; } = files.Users(settings.UserFile);

    /// <summary>Whether its file is still reloaded. That ends when no port has used the file for a moment.</summary>
    public bool IsWatched => Users == files.Users(settings.UserFile);

    /// <summary>The value of WWW-Authenticate (RFC 7617 section 2).</summary>
    public string Challenge { get; } = $"Basic realm={Quote(settings.Realm)}, charset=\"UTF-8\"";

    /// <summary>Null if every line of the file is in use.</summary>
    public SettingError? Error => (Users.Error ?? Users.Current.File.Problem) is { } reason
        ? new SettingError(SettingError.Passwords, $"the UserFile {settings.UserFile}", reason) { FailsCalls = !Users.IsLoaded }
        : null;

    private static string Quote(string realm)
    {
        var escaped = realm.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal);
        return $"\"{(escaped.Length > 0 ? escaped : BasicAuthentication.DefaultRealm)}\"";
    }
}
