using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.AspNetCore.Inbound;

/// <summary>The service that made a call.</summary>
/// <param name="Name">As this app would write it: without its own namespace, and with <c>@PEER</c> for a peered mesh.</param>
/// <param name="FullName">The same, always with the namespace.</param>
internal sealed record Caller(SpiffeId Id, string Name, string FullName);
