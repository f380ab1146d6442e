using System.Text.Json;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Model.Text;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Platforms;

/// <summary>Sends findings to the servers when they change or are due again, and logs each new problem. Not thread-safe.</summary>
internal sealed class ReportPublisher(ServerClient server, string cluster, TimeProvider time, ILogger log)
{
    private const int MaxEvidenceLength = 600;

    private HashSet<PlatformFinding> _known = [];
    private long? _sentAt;

    public async Task PublishAsync(IEnumerable<PlatformFinding> findings, CancellationToken cancellationToken)
    {
        var reported = findings.DistinctBy(WithoutEvidence)
            .OrderByDescending(finding => finding.Severity)
            .Take(PlatformReport.MaxFindings)
            .Select(finding => finding with { Evidence = DisplayText.Of(finding.Evidence, MaxEvidenceLength) })
            .ToList();
        NoteChanges(reported);
        if (_sentAt is { } sentAt && time.GetElapsedTime(sentAt) < PlatformReport.RefreshInterval)
            return;

        var body = JsonSerializer.SerializeToNode(new PlatformReport(cluster, reported), PlatformJson.Default.PlatformReport)!;
        try
        {
            await server.PutAsync(PlatformReport.Route, body, cancellationToken);
            _sentAt = time.GetTimestamp();
        }
        catch (Exception e) when (e is ServerException or HttpRequestException)
        {
            log.LogWarning("Reporting on this cluster failed, retrying: {Reason}", e.Message);
        }
    }

    /// <summary>The evidence for one problem varies, for example in a pod's name or a source port.</summary>
    private static PlatformFinding WithoutEvidence(PlatformFinding finding) => finding with { Evidence = "" };

    private void NoteChanges(List<PlatformFinding> findings)
    {
        foreach (var finding in findings.Where(finding => !_known.Contains(WithoutEvidence(finding))))
            log.LogWarning("{Subject}: {Problem} {Fix}", finding.Subject, finding.Message, finding.Fix);

        var current = findings.Select(WithoutEvidence).ToHashSet();
        if (!current.SetEquals(_known))
            _sentAt = null;
        _known = current;
    }
}
