using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>
/// The slowest call of a steady client while 900 others connect and then send one request each. Both use blocking sockets on threads of
/// their own, so that the bystander never waits for the burst inside this process.
/// </summary>
internal static class BurstFigures
{
    private const int Crowd = 900;
    private const int BurstsPerRound = 5;
    private const int SocketTimeoutMilliseconds = 20_000;
    private static readonly TimeSpan PauseBetweenCalls = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(300);

    private static ReadOnlySpan<byte> Request => "GET /small HTTP/1.1\r\nHost: app\r\n\r\n"u8;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PairFigures pairs, CancellationToken cancel)
    {
        var time = pairs.Run.Time;
        var rounds = pairs.Ways.ToDictionary(way => way.Name, _ => new List<(double Slowest, double Whole)>());
        foreach (var (_, port, _) in pairs.Ways)
        {
            await MeasureAsync(port, time, cancel);
        }

        await pairs.AlternateAsync(async (name, port, _) =>
        {
            List<(double Slowest, double Whole)> bursts = [];
            while (bursts.Count < BurstsPerRound)
            {
                bursts.Add(await MeasureAsync(port, time, cancel));
            }

            rounds[name].Add((Median(bursts.Select(burst => burst.Slowest)), Median(bursts.Select(burst => burst.Whole))));
        });

        var paired = rounds["konsul"].Zip(rounds[pairs.Peer!.Name], (own, peer) => (Own: own, Peer: peer)).ToList();
        var slowestRatios = paired.Select(round => round.Own.Slowest / round.Peer.Slowest);
        return
        [
            .. rounds.Select(way => Row($"bystander's slowest call, {way.Key}", "ms", way.Value.Select(round => round.Slowest))),
            .. rounds.Select(way => Row($"the whole burst, {way.Key}", "ms", way.Value.Select(round => round.Whole))),
            Row("bystander's slowest call, relative to HAProxy", "", slowestRatios, "<= 1"),
            Row("the whole burst, relative to HAProxy", "", paired.Select(round => round.Own.Whole / round.Peer.Whole)),
        ];

        static FigureRow Row(string figure, string unit, IEnumerable<double> values, string? wanted = null) =>
            new(figure, unit, Spread.Of([.. values]), wanted);
    }

    private static double Median(IEnumerable<double> values) => Spread.Of([.. values]).Median;

    /// <returns>Both in milliseconds.</returns>
    private static async Task<(double Slowest, double Whole)> MeasureAsync(int port, TimeProvider time, CancellationToken cancel)
    {
        using var bystander = Connect(port);
        var burst = OnOwnThreadAsync(() =>
        {
            cancel.WaitHandle.WaitOne(SettleTime);
            return Burst(port, time);
        });
        var slowest = await OnOwnThreadAsync(() => CallUntil(burst, bystander, time, cancel));
        var (whole, crowd) = await burst;
        crowd.ForEach(client => client.Dispose());
        await Task.Delay(SettleTime, time, cancel);
        return (slowest.TotalMilliseconds, whole.TotalMilliseconds);
    }

    private static Task<T> OnOwnThreadAsync<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static (TimeSpan Duration, List<Socket> Crowd) Burst(int port, TimeProvider time)
    {
        var start = time.GetTimestamp();
        var crowd = Enumerable.Range(0, Crowd).Select(_ => Connect(port)).ToList();
        crowd.ForEach(client => client.Send(Request));
        crowd.ForEach(ReadResponse);
        return (time.GetElapsedTime(start), crowd);
    }

    /// <returns>The slowest call but the first, which opens the way.</returns>
    private static TimeSpan CallUntil(Task burst, Socket bystander, TimeProvider time, CancellationToken cancel)
    {
        bystander.Send(Request);
        ReadResponse(bystander);
        var slowest = TimeSpan.Zero;
        while (!burst.IsCompleted)
        {
            cancel.WaitHandle.WaitOne(PauseBetweenCalls);
            var start = time.GetTimestamp();
            bystander.Send(Request);
            ReadResponse(bystander);
            var duration = time.GetElapsedTime(start);
            slowest = duration > slowest ? duration : slowest;
        }

        return slowest;
    }

    private static Socket Connect(int port)
    {
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            ReceiveTimeout = SocketTimeoutMilliseconds,
        };
        client.Connect(IPAddress.Loopback, port);
        return client;
    }

    private static void ReadResponse(Socket client)
    {
        Span<byte> response = stackalloc byte[1024];
        var length = 0;
        while (!response[..length].EndsWith(Body.Small.Bytes))
        {
            var count = client.Receive(response[length..]);
            length += count;
            if (count == 0 || !response.StartsWith("HTTP/1.1 200"u8))
            {
                throw new BenchException("a call in the burst failed");
            }
        }
    }
}
