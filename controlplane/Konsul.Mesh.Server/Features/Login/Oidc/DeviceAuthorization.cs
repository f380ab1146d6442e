namespace Konsul.Mesh.Server.Features.Login.Oidc;

/// <summary>The start of a login in the device flow (RFC 8628, section 3.2).</summary>
/// <param name="State">Holds the provider's device code.</param>
/// <param name="CompleteUri">An address that includes the user code; null if the provider has none.</param>
/// <param name="Interval">How long the client must wait between polls.</param>
internal sealed record DeviceAuthorization(
    string State, string UserCode, Uri VerificationUri, Uri? CompleteUri, TimeSpan Interval, TimeSpan Lifetime);
