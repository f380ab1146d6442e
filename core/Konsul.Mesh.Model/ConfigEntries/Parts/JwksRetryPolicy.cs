namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The retry policy for JWKS fetches.</summary>
public sealed record JwksRetryPolicy
{
    /// <summary>A failed download is retried until it succeeds.</summary>
    /// <field mark="inert"/>
    public int NumRetries { get; init; }

    /// <summary>Sets the pauses between attempts.</summary>
    public JwksBackOff? RetryPolicyBackOff { get; init; }
}
