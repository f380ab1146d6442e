namespace Konsul.Mesh.Http.Messages;

/// <summary>Attaches what <see cref="HttpRequestMessage"/> has no property for: request trailers and a receiver of 1xx responses.</summary>
public static class RequestExtensions
{
    private static readonly HttpRequestOptionsKey<Func<IEnumerable<(string Name, string Value)>>> TrailersKey = new("konsul.trailers");
    private static readonly HttpRequestOptionsKey<IInformationalResponseWriter> InformationalKey = new("konsul.informational");

    /// <summary>Sets the callback that yields the trailers once the body has been read.</summary>
    public static void SetTrailers(this HttpRequestMessage request, Func<IEnumerable<(string Name, string Value)>> trailers) =>
        request.Options.Set(TrailersKey, trailers);

    public static void SetInformationalWriter(this HttpRequestMessage request, IInformationalResponseWriter writer) =>
        request.Options.Set(InformationalKey, writer);

    internal static Func<IEnumerable<(string Name, string Value)>>? GetTrailers(this HttpRequestMessage request) =>
        request.Options.TryGetValue(TrailersKey, out var trailers) ? trailers : null;

    internal static IInformationalResponseWriter? GetInformationalWriter(this HttpRequestMessage request) =>
        request.Options.TryGetValue(InformationalKey, out var writer) ? writer : null;
}
