using Konsul.Mesh.Model.Versioning;

namespace Konsul.Mesh.State.Commands;

/// <summary>A state change as written to the log. It carries all nondeterministic inputs, such as IDs and times.</summary>
public abstract record Command
{
    /// <summary>Several writes in one command have the lowest of their priorities.</summary>
    public virtual WritePriority Priority() => WritePriority.Ordinary;

    /// <summary>The feature that every server needs before this command is proposed. A batch needs those of its commands.</summary>
    public virtual string? RequiredFeature() => null;

    /// <summary>
    /// The command without the fields of <see cref="ServerFeatures.TrialEvidence"/>, which it can do without until every server has
    /// that feature. Null if it has none of them.
    /// </summary>
    public virtual Command? WithoutTrialEvidence() => null;
}
