using System.Text.Json.Serialization;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State.Rollouts;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>The response to a <see cref="SampleRequest"/>.</summary>
/// <param name="Nacks">The source of each group is the service of the proxy.</param>
/// <param name="Notes">What may be missing. They name no service.</param>
internal sealed record Sample(IReadOnlyList<Sample.Series> Groups, IReadOnlyList<Evidence> Nacks, IReadOnlyList<string> Notes)
{
    /// <summary>The calls to rehearse.</summary>
    public IReadOnlyList<ObservedCall> Observed { get; init; } = [];

    /// <summary>Always set: a 0.5.0 server takes a sample without it for a partial one.</summary>
    public bool IncludesOutcomes { get; init; }

    /// <summary>Whether a datacenter gave no sample. One of the notes says which.</summary>
    public bool IsPartial { get; init; }

    /// <summary>Whether a held instance had any call, also in the report interval in which the period began. Known only locally.</summary>
    [JsonIgnore]
    public bool HasHeldCalls { get; init; }

    /// <param name="Intervals">Those with calls, oldest first.</param>
    /// <param name="Seconds">From the first of them until now.</param>
    internal sealed record Series(CallGroup Group, IReadOnlyList<CallCounts> Intervals, double Seconds)
    {
        /// <summary>Whether the calls have come without a pause since the first one.</summary>
        public bool IsSteady { get; init; }

        /// <summary>The number of each interval since the start of the period, by which series line up. Known only locally.</summary>
        [JsonIgnore]
        public IReadOnlyList<long> Numbers { get; init; } = [];

        public long Calls => Intervals.Sum(interval => interval.Calls);

        public Baseline Summarize() => RegressionTest.Summarize(Group, Intervals, Seconds) with { IsSteady = IsSteady };
    }
}

[JsonSourceGenerationOptions(
    IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Sample))]
[JsonSerializable(typeof(SampleRequest))]
internal sealed partial class SampleJson : JsonSerializerContext;
