namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>A period in which traffic may have gone unobserved.</summary>
/// <param name="Kind">One of the constants of this type.</param>
/// <param name="Subject">The qualified service or the server concerned; empty for the whole mesh.</param>
/// <param name="Message">A sentence that names the subject and the cause.</param>
internal sealed record TrafficGap(string Kind, string Subject, DateTimeOffset From, DateTimeOffset To, string Message)
{
    /// <summary>The part of the requested window for which nothing is held.</summary>
    public const string BeforeStart = "before-start";

    /// <summary>Registered proxies that send no reports.</summary>
    public const string NotReporting = "not-reporting";

    /// <summary>Servers without a proxy, which report none of the calls that they receive.</summary>
    public const string Proxyless = "proxyless";

    /// <summary>Reports that never arrived, including those of a proxy that stopped without a last report.</summary>
    public const string MissingReports = "missing-reports";

    /// <summary>Traffic that a proxy or the server dropped at one of its limits.</summary>
    public const string Overflow = "overflow";

    /// <summary>Calls that count on their edge, but may be in no row of a breakdown.</summary>
    public const string NoBreakdown = "no-breakdown";

    /// <summary>A server whose proxies' reports may not have reached this one.</summary>
    public const string ServerUnreachable = "server-unreachable";

    /// <summary>Stands for the gaps of services that the token may not read.</summary>
    public const string Forbidden = "forbidden";
}
