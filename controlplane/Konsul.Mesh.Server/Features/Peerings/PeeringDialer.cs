using Grpc.Core;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.Wire.PeeringV1;

namespace Konsul.Mesh.Server.Features.Peerings;

/// <summary>Keeps a stream open to the acceptor of one peering.</summary>
internal sealed class PeeringDialer(ServerContext server, StreamRegistry registry, PeeringMetrics metrics, string name)
{
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(4);

    private string? _preferred;
    private int _failures;

    /// <summary>Tries each address until one accepts a stream, and returns when that has ended.</summary>
    public async Task DialAsync(CancellationToken cancellation)
    {
        if (server.State.View.Peerings.Find(name) is not { Mesh: { } mesh } peering)
            return;

        await registry.RatesOf(name).Streams.TakeAsync(1, cancellation);
        List<string> errors = [];

        // The gateways may have moved since the token was made.
        foreach (var address in peering.Addresses.Union(mesh.Gateways).OrderBy(a => a != _preferred))
        {
            try
            {
                await ExchangeAsync(peering, address, cancellation);
                return;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.NotFound)
            {
                await server.State.EditPeeringAsync(peering, PeeringWrites.Terminated, cancellation);
                return;
            }
            catch (Exception e) when (PeeringStream.IsFailure(e) && !cancellation.IsCancellationRequested)
            {
                errors.Add($"{address}: {PeeringStream.Describe(e)}");
            }
        }

        await server.State.EditPeeringAsync(peering, p => PeeringWrites.Failed(p, string.Join("; ", errors)), cancellation);
        var delay = ExponentialBackoff.Delay(++_failures, FirstBackoff, MaxBackoff, server.Parts.Random.NextDouble());
        await Task.Delay(delay, server.Time, cancellation);
    }

    private async Task ExchangeAsync(Peering peering, string address, CancellationToken cancellation)
    {
        using var channel = new PeeringClient(peering.Mesh!, server.Time).Open(address);
        using var call = new PeerStream.PeerStreamClient(channel)
            .Exchange(PeeringSecrets.Headers(peering.PeerId, peering.Secret), cancellationToken: cancellation);
        var headers = await call.ResponseHeadersAsync.WaitAsync(PeeringStream.Timeout, server.Time, cancellation);
        if (headers.GetValue(PeeringSecrets.IdHeader) is null)
        {
            // Throws the status of the refusal.
            await call.ResponseStream.MoveNext(cancellation).WaitAsync(PeeringStream.Timeout, server.Time, cancellation);
            throw new InvalidDataException("the peer did not accept the stream");
        }

        (_preferred, _failures) = (address, 0);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var stream = new PeeringStream(server, registry, metrics, call.ResponseStream, call.RequestStream).RunAsync(peering, stop.Token);
        await Task.WhenAny(stream, WaitForDepartureAsync(address, stop.Token));
        await stop.CancelAsync();
        await stream;
    }

    /// <summary>Ends when the address was that of one of the peer's mesh gateways, and is no longer. The gateway wants to drain.</summary>
    private async Task WaitForDepartureAsync(string address, CancellationToken cancellation)
    {
        var wasGateway = false;
        while (true)
        {
            var gateways = server.State.View.Peerings.Find(name)?.Mesh?.Gateways ?? [];
            if (wasGateway && gateways is [var successor, ..] && !gateways.Contains(address))
            {
                _preferred = successor;
                return;
            }

            wasGateway |= gateways.Contains(address);
            await Task.Delay(PeeringSupervisor.Interval, server.Time, cancellation);
        }
    }
}
