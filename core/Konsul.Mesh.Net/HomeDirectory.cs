namespace Konsul.Mesh.Net;

/// <summary>
/// Validating a certificate chain opens the user's certificate stores, and throws if the user has neither <c>HOME</c> nor a passwd entry,
/// as under an arbitrary UID. Nothing is written there.
/// </summary>
public static class HomeDirectory
{
    /// <summary>Call before the first TLS operation.</summary>
    public static void EnsureSet()
    {
        if (!Platform.IsUnix)
        {
            return;
        }

        // HOME if it is set, else the passwd entry, else "/".
        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);
        Environment.SetEnvironmentVariable("HOME", home.Length > 0 ? home : "/");
    }
}
