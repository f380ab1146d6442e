using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Report;

/// <summary>Says in a report which memory limit its proxies had.</summary>
internal static class LimitsNote
{
    public const string Unlimited = "no memory limit, because the part measures how far a sidecar grows";
    public const string InCgroup = "a cgroup of MEMORY_MIB for each proxy";

    /// <param name="bin">The folder with konsul-proxy.</param>
    public static string Of(string bin)
    {
        var limits = ProxyLimits.Default;
        var proxy = Path.Combine(bin, "konsul-proxy");
        var usesJit = limits.IsLimited && File.Exists(proxy) && ProxyLauncher.UsesJit(proxy);
        var allowance = usesJit ? $", plus {ProxyLimits.JitMebibytes} MiB for the JIT" : "";
        return $"Konsul Mesh's proxies run with {limits}{allowance}.";
    }

    /// <summary>A report must not name a limit that its proxies did not have.</summary>
    public static void Check()
    {
        try
        {
            if (ProxyLimits.Default.IsLimited && !ProxyLauncher.IsAvailable)
            {
                throw new BenchException($"{ProxyLauncher.Unavailable}; set {ProxyLimits.Variable}=none to measure them so", 69);
            }
        }
        catch (FormatException e)
        {
            throw new BenchException(e.Message, 64);
        }
    }
}
