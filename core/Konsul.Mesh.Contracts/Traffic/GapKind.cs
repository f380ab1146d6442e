namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The reasons why calls may be missing from a result.</summary>
public static class GapKind
{
    /// <summary>The window reaches back before the oldest data.</summary>
    public const string BeforeStart = "before-start";

    /// <summary>Registered proxies send no reports.</summary>
    public const string NotReporting = "not-reporting";

    /// <summary>Servers without a proxy report none of the calls that they receive.</summary>
    public const string Proxyless = "proxyless";

    /// <summary>Reports never arrived, for example because a proxy stopped without a last report.</summary>
    public const string MissingReports = "missing-reports";

    /// <summary>A proxy or the server dropped traffic at one of its limits.</summary>
    public const string Overflow = "overflow";

    /// <summary>Calls count on their edge, but may be in no row of a breakdown.</summary>
    public const string NoBreakdown = "no-breakdown";

    /// <summary>The reports that went to another server may not have reached this one.</summary>
    public const string ServerUnreachable = "server-unreachable";

    /// <summary>The token may not read some of the services concerned.</summary>
    public const string Forbidden = "forbidden";

    /// <summary>A rehearsal has no observed calls by which to judge a destination.</summary>
    public const string NoCalls = "no-calls";

    /// <summary>A rehearsal does not predict what an entry of this kind does to traffic.</summary>
    public const string NotRehearsed = "not-rehearsed";

    /// <summary>Intentions also apply in another datacenter, whose servers keep its traffic.</summary>
    public const string OtherDatacenter = "other-datacenter";
}
