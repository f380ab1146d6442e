using System.Globalization;

namespace Konsul.Mesh.TestKit.Processes;

/// <summary>
/// The memory limit and the event loops that tests and benchmarks give a proxy. Every pod has a limit, so the default is the Helm
/// chart's. <c>ProxyLimitsTests</c> holds these figures to the chart.
/// </summary>
public sealed record ProxyLimits
{
    /// <summary>Sets <see cref="Default"/>: <c>chart</c>, <c>none</c>, or the MiB of every proxy.</summary>
    public const string Variable = "PROXY_LIMITS";

    public const int SidecarMebibytes = 1024;

    /// <summary>The smallest limit at which a proxy survives a flood.</summary>
    public const int FloodMebibytes = 256;

    /// <summary>The smallest limit for ordinary traffic.</summary>
    public const int SmallSidecarMebibytes = 64;

    public const int AgentMebibytes = 128;
    public const int GatewayMebibytes = 1024;
    public const int SidecarEventLoops = 2;

    /// <summary>
    /// The chart's limits are for the native program. One that uses the JIT also holds the compiler, its code and the types that it has
    /// loaded, and gets so much more, which leaves it about the same room for buffers and connections.
    /// </summary>
    public const int JitMebibytes = 48;

    private int? _mebibytes;

    private ProxyLimits(bool isLimited) => IsLimited = isLimited;

    public static ProxyLimits Chart { get; } = new(isLimited: true);

    public static ProxyLimits None { get; } = new(isLimited: false);

    /// <exception cref="FormatException"><see cref="Variable"/> is invalid.</exception>
    public static ProxyLimits Default => Parse(Environment.GetEnvironmentVariable(Variable));

    public bool IsLimited { get; }

    /// <summary>The same memory limit for every kind of proxy.</summary>
    public static ProxyLimits Of(int mebibytes) => new(isLimited: true) { _mebibytes = mebibytes };

    /// <exception cref="FormatException">It is no value of <see cref="Variable"/>.</exception>
    public static ProxyLimits Parse(string? text) => text switch
    {
        null or "" or "chart" => Chart,
        "none" => None,
        _ when int.TryParse(text, CultureInfo.InvariantCulture, out var mebibytes) && mebibytes > 0 => Of(mebibytes),
        _ => throw new FormatException($"{Variable} must be chart, none or a number of MiB, got '{text}'"),
    };

    /// <param name="arguments">Of <c>konsul-proxy</c>, beginning with its verb.</param>
    /// <returns>The limit of a native program; null for none, and for a command that starts no proxy.</returns>
    public int? MebibytesFor(IReadOnlyList<string> arguments)
    {
        int? inChart = arguments switch
        {
            ["sidecar" or "xds", ..] => SidecarMebibytes,
            ["gateway", ..] => GatewayMebibytes,
            ["agent", ..] => AgentMebibytes,
            _ => null,
        };
        if (!IsLimited || inChart is null)
        {
            return null;
        }

        return _mebibytes ?? inChart;
    }

    public override string ToString()
    {
        if (!IsLimited)
        {
            return "no memory limit";
        }

        return _mebibytes is { } each
            ? $"a memory limit of {each} MiB for each proxy"
            : $"the chart's memory limits, {SidecarMebibytes} MiB for a sidecar and {GatewayMebibytes} MiB for a gateway";
    }
}
