namespace Konsul.Mesh.Api.Features.NodeAgents;

/// <param name="ByNode">Whether the servers may publish the node's name as a label.</param>
/// <param name="Values">By NAME or NAME/RESULT: a gauge's value, or a counter's increase since the last acknowledged report.</param>
public sealed record MetricsReport(bool ByNode, Dictionary<string, double> Values)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);
}
