namespace Konsul.Mesh.Proxy.Xds.Translation;

/// <summary>Names the groups of a cluster's endpoints. A library repeats the name in its load reports.</summary>
internal static class LocalityNames
{
    /// <summary>No name that <see cref="Of"/> returns is longer.</summary>
    public const int MaxLength = 64;

    private const string NativeSuffix = "-native";

    /// <param name="isNative">Whether the endpoints have no proxy, so that only their callers report the calls.</param>
    public static string Of(int rank, int weight, bool isNative) => $"rank-{rank}-weight-{weight}{(isNative ? NativeSuffix : "")}";

    public static bool IsNative(string name) => name.EndsWith(NativeSuffix, StringComparison.Ordinal);
}
