namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>The names are stored and shown by the API.</summary>
internal enum IssuerKind
{
    Files,
    Vault,
}
