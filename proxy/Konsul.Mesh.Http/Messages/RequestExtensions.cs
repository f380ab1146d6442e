namespace Konsul.Mesh.Http.Messages;

/// <summary>Attaches what <see cref="HttpRequestMessage"/> has no property for, or what the pools do not take from its headers.</summary>
public static class RequestExtensions
{
    private static readonly HttpRequestOptionsKey<Func<IEnumerable<(string Name, string Value)>>> TrailersKey = new("konsul.trailers");
    private static readonly HttpRequestOptionsKey<IInformationalResponseWriter> InformationalKey = new("konsul.informational");
    private static readonly HttpRequestOptionsKey<string> TargetKey = new("konsul.target");
    private static readonly HttpRequestOptionsKey<string> UpgradeKey = new("konsul.upgrade");
    private static readonly HttpRequestOptionsKey<string> KeepAliveKey = new("konsul.keep-alive");

    /// <summary>Sets the callback that yields the trailers once the body has been read.</summary>
    public static void SetTrailers(this HttpRequestMessage request, Func<IEnumerable<(string Name, string Value)>> trailers) =>
        request.Options.Set(TrailersKey, trailers);

    public static void SetInformationalWriter(this HttpRequestMessage request, IInformationalResponseWriter writer) =>
        request.Options.Set(InformationalKey, writer);

    /// <summary>Sets a request target that a URI cannot hold: "*", or for HTTP/1.1 only, bytes above 0x7F as Latin-1.</summary>
    public static void SetTarget(this HttpRequestMessage request, string target) => request.Options.Set(TargetKey, target);

    /// <summary>Offers a protocol upgrade. HTTP/1.1 only.</summary>
    public static void SetUpgrade(this HttpRequestMessage request, string protocols) => request.Options.Set(UpgradeKey, protocols);

    /// <summary>Sends a Keep-Alive header to the next hop. HTTP/1.1 only.</summary>
    public static void SetKeepAlive(this HttpRequestMessage request, string value) => request.Options.Set(KeepAliveKey, value);

    internal static string? GetTarget(this HttpRequestMessage request) =>
        request.Options.TryGetValue(TargetKey, out var target) ? target : null;

    internal static string? GetUpgrade(this HttpRequestMessage request) =>
        request.Options.TryGetValue(UpgradeKey, out var protocols) ? protocols : null;

    internal static string? GetKeepAlive(this HttpRequestMessage request) =>
        request.Options.TryGetValue(KeepAliveKey, out var value) ? value : null;

    internal static Func<IEnumerable<(string Name, string Value)>>? GetTrailers(this HttpRequestMessage request) =>
        request.Options.TryGetValue(TrailersKey, out var trailers) ? trailers : null;

    internal static IInformationalResponseWriter? GetInformationalWriter(this HttpRequestMessage request) =>
        request.Options.TryGetValue(InformationalKey, out var writer) ? writer : null;
}
