namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Whether near instances are preferred.</summary>
public sealed record PrioritizeByLocality
{
    /// <summary>With <c>failover</c>, a caller prefers the instances in its own zone, and then those in its region.</summary>
    /// <field default="`none`" values="none failover"/>
    public string Mode { get; init => field = value ?? ""; } = "";
}
