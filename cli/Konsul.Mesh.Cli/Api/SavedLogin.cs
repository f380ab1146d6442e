namespace Konsul.Mesh.Cli.Api;

/// <summary>A token that <c>konsulctl login</c> saved.</summary>
/// <param name="Addresses">The servers to which it may be sent.</param>
/// <param name="Datacenter">The one that the login named; null for the servers' own.</param>
internal sealed record SavedLogin(string Token, IReadOnlyList<Uri> Addresses, string? Datacenter)
{
    /// <summary>The settings for a request about this token, to the datacenter that issued it.</summary>
    public Settings Applied(Settings settings) =>
        settings with { Addresses = Addresses, Token = Token, Datacenter = Datacenter, Namespace = null };
}
