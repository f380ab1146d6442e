using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>The Unix user to which a sidecar is tied.</summary>
internal sealed record AppUserOption(uint Id, string Name)
{
    public const string OptionName = "app-user";

    /// <summary>systemd gives the IDs in this range to units with DynamicUser, and may give a unit another at each start.</summary>
    private const uint FirstDynamicId = 61184;
    private const uint LastDynamicId = 65519;

    public static OptionSpec Option { get; } = OptionSpec.Text(
        OptionName, "Unix user of the app; the upstream ports and the agent API then refuse other users (default: trust the host)") with
    {
        Placeholder = "USER",
    };

    /// <returns>Null if the option is not set.</returns>
    /// <exception cref="Hosting.Lifecycle.StartupException">Usage (64).</exception>
    public static AppUserOption? Read(OptionValues values)
    {
        if (values.TextOrNull(OptionName) is not { } user)
            return null;
        if (!Platform.IsLinux)
            throw values.Invalid(OptionName, $"is not supported on {Platform.Name}");
        var id = UnixUsers.FindId(user) ?? throw values.Invalid(OptionName, $"names \"{user}\", who is no user of this host");
        if (id is >= FirstDynamicId and <= LastDynamicId)
            throw values.Invalid(
                OptionName, $"names \"{user}\", a dynamic user whose ID can pass to another unit; give the app a fixed one");
        return new AppUserOption(id, UnixUsers.NameOf(id));
    }
}
