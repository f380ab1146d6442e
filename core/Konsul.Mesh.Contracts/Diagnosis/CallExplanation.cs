namespace Konsul.Mesh.Contracts.Diagnosis;

/// <summary>What happens to a call at each step from its source to its destination.</summary>
public sealed record CallExplanation
{
    /// <summary>This is the calling service or ingress gateway.</summary>
    public string Source { get; set; } = "";

    /// <summary>This is the called service, or `HOST:PORT` outside the mesh.</summary>
    public string Destination { get; set; } = "";

    /// <summary>This is true if the request gave a header or a JWT, so that it describes the whole call.</summary>
    public bool Exact { get; set; }

    /// <summary>This is true if no step has the status `error`.</summary>
    public bool Success { get; set; }

    /// <summary>This is the name of the first step that fails, or null if none does.</summary>
    public string? FailedStep { get; set; }

    /// <summary>The steps are in the order in which the call passes them.</summary>
    public IReadOnlyList<ExplainedStep> Steps { get; set; } = [];
}
