namespace Konsul.Mesh.Proxy.NodeAgent.Local;

/// <summary>A change that the servers get whole if they are sent this one service.</summary>
/// <param name="Index">The local store's index after the change.</param>
internal sealed record PlainRegistration(ulong Index, string ServiceId);
