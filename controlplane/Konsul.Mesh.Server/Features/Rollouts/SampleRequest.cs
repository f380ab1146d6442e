using System.Text.Json.Serialization;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Asks a datacenter for the calls that a rollout affects. Times are ages, so the clocks need not agree.</summary>
/// <param name="Predicted">Denials on these edges do not count. With null, none does.</param>
/// <param name="AgeMs">The start of the period, which ends now.</param>
/// <param name="Skipped">Periods to leave out.</param>
internal sealed record SampleRequest(
    IReadOnlyList<CallScope> Scopes, IReadOnlyList<PredictedDenial>? Predicted, long AgeMs, IReadOnlyList<SampleRequest.Period> Skipped)
{
    /// <summary>A time before the change, even after the request's transit; 0 if the change is yet to be made.</summary>
    public long ChangeAgeMs { get; init; }

    /// <summary>Asks for <see cref="Sample.Observed"/> instead.</summary>
    public bool IsRehearsal { get; init; }

    /// <summary>Asks for the groups of a <see cref="TrialSample"/>. A trial samples only its own datacenter.</summary>
    [JsonIgnore]
    public bool IsTrial { get; init; }

    internal sealed record Period(long StartAgeMs, long EndAgeMs);
}
