using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Rollouts;

/// <summary>How a canary release shifts a service's calls between two subsets of its resolver.</summary>
public sealed record CanarySettings
{
    /// <summary>The service, as `NAME` in the request's namespace or as `NAMESPACE/NAME`.</summary>
    public string Service { get; set; } = "";

    /// <summary>The subset to shift the calls to.</summary>
    public string Canary { get; set; } = "";

    /// <summary>The subset to compare it with. By default it is the one that receives the calls now.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Stable { get; set; }

    /// <summary>
    /// The canary's share of the calls in each step, in ascending percentages. 100 is appended, which may make at most 10 steps. The
    /// default is 10, 25 and 50.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<int>? Steps { get; set; }
}
