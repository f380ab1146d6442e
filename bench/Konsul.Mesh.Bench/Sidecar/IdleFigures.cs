using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Konsul.Mesh.Bench.Control;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>Connections on which nothing happens: of apps to their sidecar after one request each, and of peers after their handshake.</summary>
internal static class IdleFigures
{
    /// <summary>Long enough for an idle proxy to have returned its garbage.</summary>
    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(25);

    [SuppressMessage("ApiDesign", "RS0030", Justification = "The benchmarks run on Linux, whose TLS can use a key in memory.")]
    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PairFigures pairs, CancellationToken cancel)
    {
        var (options, konsul) = (pairs.Run.Options, pairs.Konsul);
        List<IDisposable> open = [];
        try
        {
            var plain = await EachAppConnectionAsync(konsul);
            List<FigureRow> rows = [Row("idle application connection", plain)];
            if (pairs.Peer is { } peer)
            {
                var reference = await EachAppConnectionAsync(peer);
                rows.Add(Row($"idle application connection, {peer.Name}", reference));
                rows.Add(new($"private memory per idle application connection / {peer.Name}", "x", Spread.Of([plain / reference]), "<= 2"));
            }

            var (certificate, serverName) = await konsul.GoodClientAsync(cancel)
                ?? throw new BenchException("the server returned no private key");
            using var leaf = certificate;
            var context = SslStreamCertificateContext.Create(leaf, null, offline: true);
            var mutual = await EachAsync(konsul.Inbound.Id, async () =>
            {
                var client = new TcpClient();
                open.Add(client);
                await client.ConnectAsync("127.0.0.1", konsul.InboundPort, cancel);
                var stream = new SslStream(client.GetStream());
                await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
                {
                    TargetHost = serverName,
                    ClientCertificateContext = context,
                    EnabledSslProtocols = SslProtocols.Tls13,
                    ApplicationProtocols = [new SslApplicationProtocol("kmux/1")],
                    RemoteCertificateValidationCallback = (_, _, _, _) => true, // the other way round is what is measured
                }, cancel);
                await stream.WriteAsync(new byte[8], cancel); // HELLO
            });
            return [.. rows, Row("idle inbound mTLS connection", mutual)];
        }
        finally
        {
            open.ForEach(c => c.Dispose());
        }

        async Task<double> EachAppConnectionAsync(ProxyPair pair)
        {
            var bytes = await EachAsync(pair.Outbound.Id, async () =>
            {
                var connection = await RawConnection.OpenAsync(pair.Address("/"), cancel);
                open.Add(connection);
                await connection.GetAsync(Body.Small.Path, cancel);
            });
            open.ForEach(c => c.Dispose());
            open.Clear();
            return bytes;
        }

        async Task<double> EachAsync(int pid, Func<Task> connect)
        {
            await connect();
            await Task.Delay(Settle, pairs.Run.Time, cancel);
            var before = ProcStat.PrivateBytes(pid);
            for (var i = 0; i < options.Connections; i++)
            {
                await connect();
            }

            await Task.Delay(Settle, pairs.Run.Time, cancel);
            return (ProcStat.PrivateBytes(pid) - before) / (double)options.Connections;
        }

        FigureRow Row(string name, double bytes) => new(
            string.Create(CultureInfo.InvariantCulture, $"private memory per {name}, {options.Connections:N0} open"), "B",
            Spread.Of([bytes]), null);
    }
}
