namespace Konsul.Mesh.Api.Features.Agent;

/// <summary>Serf's member status codes.</summary>
public enum MemberStatusCode
{
    None = 0,
    Alive = 1,
    Leaving = 2,
    Left = 3,
    Failed = 4,
}
