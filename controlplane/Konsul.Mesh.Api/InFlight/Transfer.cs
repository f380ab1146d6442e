namespace Konsul.Mesh.Api.InFlight;

/// <summary>A wait for the client; see <see cref="Exchange.AwaitClient"/>.</summary>
public readonly record struct Transfer(Exchange Exchange) : IDisposable
{
    public void Dispose() => Exchange.EndTransfer();
}
