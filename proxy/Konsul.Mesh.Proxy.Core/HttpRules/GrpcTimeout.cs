using System.Globalization;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>The field in which a gRPC client states its deadline (gRPC's PROTOCOL-HTTP2.md).</summary>
internal static class GrpcTimeout
{
    public const string Header = "grpc-timeout";

    /// <returns>Infinity if the value is missing or malformed.</returns>
    public static double SecondsOf(string value)
    {
        if (value is not [_, .., var unit] || !int.TryParse(value[..^1], NumberStyles.None, CultureInfo.InvariantCulture, out var count))
        {
            return double.PositiveInfinity;
        }

        return unit switch
        {
            'H' => count * 3600.0,
            'M' => count * 60.0,
            'S' => count,
            'm' => count / 1e3,
            'u' => count / 1e6,
            'n' => count / 1e9,
            _ => double.PositiveInfinity,
        };
    }
}
