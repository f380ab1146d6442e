namespace Konsul.Mesh.Http.Messages;

/// <summary>Attaches <see cref="SendOptions"/> to an <see cref="HttpRequestMessage"/>.</summary>
public static class RequestExtensions
{
    private const string Key = "konsul.options";
    private static readonly SendOptions None = new();

    public static void SetSendOptions(this HttpRequestMessage request, SendOptions options) => OptionsOf(request)[Key] = options;

    /// <returns>Not to be changed.</returns>
    public static SendOptions GetSendOptions(this HttpRequestMessage request) =>
        OptionsOf(request).TryGetValue(Key, out var options) ? (SendOptions)options! : None;

    internal static Func<IEnumerable<(string Name, string Value)>>? GetTrailers(this HttpRequestMessage request) =>
        request.GetSendOptions().Trailers;

    internal static IInformationalResponseWriter? GetInformationalWriter(this HttpRequestMessage request) =>
        request.GetSendOptions().InformationalWriter;

    /// <summary>The headers in the message itself; null if there are none.</summary>
    internal static FieldList? GetOwnFields(this HttpRequestMessage request) =>
        request.Content is null && request.Headers.NonValidated.Count == 0 ? null : FieldList.Of(request.Headers, request.Content);

    private static IDictionary<string, object?> OptionsOf(HttpRequestMessage request) => request.Options;
}
