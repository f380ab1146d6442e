using System.Diagnostics;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Demo.Steps;

internal sealed class IntentionsStep : IDemoStep
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(1);

    public string Title => "Intentions: deny blocks web within a second, open streams included; allow restores it";

    public async Task<IReadOnlyList<string>> RunAsync(DemoMesh mesh, CancellationToken cancellation)
    {
        // The first write is not timed: a plain build compiles that code path on first use.
        await mesh.Server.SetIntentionAsync("web", "api", "allow");

        // An endless response is in flight when the intention changes.
        using var stream = await mesh.Web.GetAsync("/stream", HttpCompletionOption.ResponseHeadersRead, cancellation);
        await using var body = await stream.Content.ReadAsStreamAsync(cancellation);
        StepFailedException.Unless(await body.ReadAsync(new byte[64], cancellation) > 0, "the stream did not start");

        var clock = Stopwatch.StartNew();
        var streamCut = EndOfAsync(body, clock, cancellation);
        await mesh.Server.SetIntentionAsync("web", "api", "deny");
        await UntilAsync(mesh, succeeds: false, cancellation);
        var refused = clock.Elapsed;
        var cut = await streamCut.WaitAsync(TimeSpan.FromSeconds(10), cancellation);
        StepFailedException.Unless(refused < Limit, $"requests were denied only after {refused.TotalMilliseconds:0} ms");
        StepFailedException.Unless(cut < Limit, $"the open stream was closed only after {cut.TotalMilliseconds:0} ms");

        clock.Restart();
        await mesh.Server.SetIntentionAsync("web", "api", "allow");
        await UntilAsync(mesh, succeeds: true, cancellation);
        var restored = clock.Elapsed;
        return
        [
            $"deny: new requests denied after {refused.TotalMilliseconds:0} ms, open stream closed after {cut.TotalMilliseconds:0} ms",
            $"allow: requests succeed after {restored.TotalMilliseconds:0} ms",
        ];
    }

    private static Task UntilAsync(DemoMesh mesh, bool succeeds, CancellationToken cancellation) =>
        Eventually.HoldsAsync(
            succeeds ? "web reaches api again" : "web is denied",
            async () =>
            {
                using var response = await mesh.Web.GetAsync("/", cancellation);
                return response.IsSuccessStatusCode == succeeds ? null : $"{(int)response.StatusCode}";
            },
            TimeSpan.FromSeconds(10),
            cancellation);

    private static async Task<TimeSpan> EndOfAsync(Stream body, Stopwatch clock, CancellationToken cancellation)
    {
        var buffer = new byte[4096];
        try
        {
            while (await body.ReadAsync(buffer, cancellation) > 0)
            {
            }
        }
        catch (IOException)
        {
            // Expected: the stream was reset.
        }

        return clock.Elapsed;
    }
}
