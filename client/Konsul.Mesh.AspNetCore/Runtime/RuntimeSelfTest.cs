using System.Diagnostics.Metrics;
using System.Net.Security;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Runtime;

/// <summary>
/// Tries everything in this folder on the app's own runtime, which may be newer than the library. What fails here also fails closed where
/// it is used, so this only names the cause early.
/// </summary>
internal static class RuntimeSelfTest
{
    private const string Fix = "Upgrade Konsul.Mesh.AspNetCore, or run the app on a version of .NET that it was tested on.";

    public static async Task ReportAsync(ILogger log)
    {
        if (await Task.Run(RunAsync).ConfigureAwait(false) is [_, ..] faults)
        {
            var message = $"On .NET {Environment.Version}, {string.Join("; ", faults)}.";
            log.LogError("{Message} {Fix}", message, Fix);
            new Condition(log, "dotnet-runtime", Fix).Set(message);
        }
    }

    /// <returns>The consequence of each failure.</returns>
    public static async Task<List<string>> RunAsync()
    {
        (Func<Task<bool>> Holds, string Otherwise)[] assumptions =
        [
            (() => Task.FromResult(CallerAddress.Value.Equals(CallerAddress.Preferred)),
                $"callers have the address {CallerAddress.Value}, which UseForwardedHeaders does not trust by default"),
            (() => Task.FromResult(ReadsHandlerOfClient()), "YARP cannot forward"),
            (() => Task.FromResult(ReadsTransportOfTls()), "an HttpClientHandler's certificate callback refuses TLS through the mesh"),
            (SkipsHandshakeAsync, "calls to https://SERVICE fail"),
        ];

        List<string> faults = [];
        foreach (var (holds, otherwise) in assumptions)
        {
            if (!await TryAsync(holds).ConfigureAwait(false))
            {
                faults.Add(otherwise);
            }
        }

        return faults;
    }

    private static async Task<bool> TryAsync(Func<Task<bool>> holds)
    {
        try
        {
            return await holds().ConfigureAwait(false);
        }
        catch (Exception)
        {
            // An unknown runtime may fail in any way.
            return false;
        }
    }

    private static bool ReadsHandlerOfClient()
    {
        var handler = new SocketsHttpHandler();
        using var client = new HttpMessageInvoker(handler);
        return HiddenMembers.HandlerOf(client) == handler;
    }

    private static bool ReadsTransportOfTls()
    {
        var transport = new MemoryStream();
        using var tls = new SslStream(transport);
        return HiddenMembers.TransportOf(tls) == transport;
    }

    /// <summary>
    /// Sends a request that the app's telemetry does not see. Its connection records what the handler writes, and ends when it reads.
    /// </summary>
    private static async Task<bool> SkipsHandshakeAsync()
    {
        var written = new MemoryStream();
        using var meters = new PrivateMeters();
        using var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ActivityHeadersPropagator = null,
            MeterFactory = meters,
            ConnectCallback = (_, cancellation) => new TlsStandIn(TimeProvider.System).WrapAsync(written, cancellation),
        };
        using var client = new HttpMessageInvoker(handler, disposeHandler: false);
        using var request = new HttpRequestMessage(HttpMethod.Get, "https://self-test.invalid/");
        Task sending = client.SendAsync(request, CancellationToken.None);
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return written.ToArray().AsSpan().StartsWith("GET /"u8);
    }

    private sealed class PrivateMeters : IMeterFactory
    {
        private readonly Meter _meter = new("Konsul.SelfTest");

        public Meter Create(MeterOptions options) => _meter;

        public void Dispose() => _meter.Dispose();
    }
}
