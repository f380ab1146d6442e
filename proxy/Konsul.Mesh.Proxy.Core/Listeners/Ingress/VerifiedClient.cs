namespace Konsul.Mesh.Proxy.Core.Listeners.Ingress;

/// <summary>The certificate of an ingress client, which chains to a root in <paramref name="CaFile"/>.</summary>
/// <param name="Header">As the value of Client-Cert.</param>
internal sealed record VerifiedClient(string CaFile, string Header);
