namespace Konsul.Mesh.State.Commands;

public enum ApplyFailure
{
    None,

    /// <summary>The command contradicts itself or the rules; the same command will never succeed.</summary>
    Invalid,
    NotFound,

    /// <summary>The record already exists, or changed since the caller read it.</summary>
    Conflict,

    /// <summary>A bounded resource is used up.</summary>
    Exhausted,
}
