using System.ComponentModel.DataAnnotations;

namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>A period in which calls may have gone unobserved.</summary>
public sealed record ObservationGap
{
    /// <summary>This names the cause.</summary>
    [AllowedValues(
        GapKind.BeforeStart, GapKind.NotReporting, GapKind.Proxyless, GapKind.MissingReports, GapKind.Overflow, GapKind.NoBreakdown,
        GapKind.ServerUnreachable, GapKind.Forbidden, GapKind.NoCalls, GapKind.NotRehearsed, GapKind.OtherDatacenter)]
    public string Kind { get; set; } = "";

    /// <summary>
    /// This is the service, server, entry or datacenter concerned. It is empty for the whole mesh and for a summary of gaps.
    /// </summary>
    public string Subject { get; set; } = "";

    /// <summary>The gap starts at this time.</summary>
    public DateTimeOffset From { get; set; }

    /// <summary>The gap ends at this time.</summary>
    public DateTimeOffset To { get; set; }

    /// <summary>This sentence names the subject and the cause.</summary>
    public string Message { get; set; } = "";
}
