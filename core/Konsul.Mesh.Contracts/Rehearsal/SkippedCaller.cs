namespace Konsul.Mesh.Contracts.Rehearsal;

/// <summary>A caller that the suggested entries leave out.</summary>
public sealed record SkippedCaller
{
    /// <summary>This is the calling service, or a wildcard.</summary>
    public string Source { get; set; } = "";

    /// <summary>This is the called service or host.</summary>
    public string Destination { get; set; } = "";

    /// <summary>This phrase says why the caller was left out.</summary>
    public string Reason { get; set; } = "";
}
