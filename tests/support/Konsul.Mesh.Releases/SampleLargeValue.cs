namespace Konsul.Mesh.Releases;

/// <summary>A KV value above the 512 KiB that the releases up to 0.2.0 accept.</summary>
public static class SampleLargeValue
{
    private const string Path = "/v1/kv/large";
    private const int Bytes = 2 << 20;

    private static readonly string Value = string.Concat(Enumerable.Repeat("0123456789abcdef", Bytes / 16));

    /// <summary>The server needs these to write the value, and not to read it.</summary>
    public static string[] ServerOptions => ["--kv-max-value-size", $"{Bytes}"];

    public static async Task WriteAsync(AdminClient api) => Assert.Equal("true", await api.PutAsync(Path, Value));

    public static async Task AssertStoredAsync(AdminClient api) => Assert.Equal(Value, await api.GetAsync($"{Path}?raw&consistent"));
}
