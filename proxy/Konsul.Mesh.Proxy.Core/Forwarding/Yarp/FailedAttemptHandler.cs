namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>Shows the forwarder how the fast path failed to connect, so that the attempt is counted and not made again.</summary>
internal sealed class FailedAttemptHandler(Exception failure) : HttpMessageHandler
{
    /// <returns>Null unless the first attempt failed before it had an exchange.</returns>
    public static HttpMessageInvoker? InvokerFor(FastPathProgress? progress) =>
        progress is { Exchange: null, Failure: { } failure } ? new HttpMessageInvoker(new FailedAttemptHandler(failure)) : null;

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        Task.FromException<HttpResponseMessage>(failure);
}
