using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Proxy.NodeAgent.Configuration;

/// <param name="IsDefault">Nobody asked for this port, so another will do if it is taken.</param>
internal readonly record struct ListenOption(HostPort Address, bool IsDefault);
