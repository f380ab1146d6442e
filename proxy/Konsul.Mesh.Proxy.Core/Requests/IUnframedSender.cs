namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>Takes calls of the app in this process as messages, on behalf of one of its HTTP/2 connections.</summary>
internal interface IUnframedSender
{
    /// <inheritdoc cref="UnframedSenders.TrySendAsync"/>
    Task<HttpResponseMessage>? TrySendAsync(HttpRequestMessage request, CancellationToken cancellation);
}
