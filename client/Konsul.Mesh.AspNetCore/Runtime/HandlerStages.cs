using System.Reflection;

namespace Konsul.Mesh.AspNetCore.Runtime;

/// <summary>Inserts a handler inside a <see cref="SocketsHttpHandler"/>, directly above its connection pools.</summary>
/// <remarks>
/// That handler is a chain of stages: decompression, redirects, spans, metrics and the pools. A handler above it that served a request
/// itself would skip them all, and the runtime offers no way to run them otherwise. The stages are internal to .NET. Where they are not
/// as expected, nothing is inserted.
/// </remarks>
internal static class HandlerStages
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;
    private const string PoolsStage = "System.Net.Http.HttpConnectionHandler";

    /// <summary>The fields that lead from a stage to the next. Each name is a constant, so that trimming keeps the field.</summary>
    private static readonly FieldInfo?[] Links =
    [
        typeof(SocketsHttpHandler).GetField("_handler", Private),
        Type.GetType("System.Net.Http.DecompressionHandler, System.Net.Http")?.GetField("_innerHandler", Private),
        Type.GetType("System.Net.Http.RedirectHandler, System.Net.Http")?.GetField("_innerHandler", Private),
        Type.GetType("System.Net.Http.DiagnosticsHandler, System.Net.Http")?.GetField("_innerHandler", Private),
        Type.GetType("System.Net.Http.Metrics.MetricsHandler, System.Net.Http")?.GetField("_innerHandler", Private),
    ];

    /// <param name="handler">Has begun to send a request, which builds its chain.</param>
    /// <returns>Whether the stage was inserted.</returns>
    public static bool TryInsert(SocketsHttpHandler handler, DelegatingHandler stage)
    {
        HttpMessageHandler current = handler;
        while (LinkOf(current) is { } link && link.GetValue(current) is HttpMessageHandler next)
        {
            if (next.GetType().FullName == PoolsStage && link.FieldType == typeof(HttpMessageHandler))
            {
                stage.InnerHandler = next;
                link.SetValue(current, stage);
                return true;
            }

            current = next;
        }

        return false;
    }

    private static FieldInfo? LinkOf(HttpMessageHandler stage) => Array.Find(Links, link => link?.DeclaringType == stage.GetType());
}
