namespace Konsul.Mesh.Bench.Pairs;

/// <summary>The programs of HAProxy that are compared. A ratio is to the one that costs less under that load.</summary>
internal static class HaProxyBuild
{
    /// <summary>The host's, which is 2.6 on Debian 12.</summary>
    public const string Host = "haproxy";

    /// <summary>3.0, which eng/bench/bench.sh unpacks from Debian 13.</summary>
    public const string Version3 = "haproxy3";

    public static IEnumerable<string> Installed(BenchOptions options) => new[] { Host, Version3 }.Where(options.HasProgram);
}
