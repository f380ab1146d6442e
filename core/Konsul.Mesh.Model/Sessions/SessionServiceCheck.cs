namespace Konsul.Mesh.Model.Sessions;

/// <summary>A check of a service on the session's node.</summary>
/// <param name="Id">The check's stored ID.</param>
/// <param name="Namespace">The check's namespace; as the client wrote it if the check is in the default one.</param>
public sealed record SessionServiceCheck(string Id, string Namespace);
