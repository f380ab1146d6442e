namespace Konsul.Mesh.State.Commands;

/// <summary>Which writes go on when memory or disk space runs out, from the first to be refused to the last.</summary>
public enum WritePriority
{
    Ordinary,

    /// <summary>Keeps a mesh running or safe: certificates, health, instances, logins, locks and denials.</summary>
    Essential,

    /// <summary>Removes records, and so is the way out of a shortage.</summary>
    Deletion,
}
