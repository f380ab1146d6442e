namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <param name="Lost">A line for each way in which calls have failed, with their number.</param>
/// <param name="SlowestSmallCall">Of those that another client made beside the workload.</param>
internal sealed record WorkloadResult(string[] Lost, TimeSpan SlowestCall, TimeSpan SlowestSmallCall)
{
    public override string ToString() => $"slowest {SlowestCall.TotalSeconds:0.0} s, beside it {SlowestSmallCall.TotalSeconds:0.0} s";
}
