using System.Net;
using k8s;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Creates the Kubernetes client, with the health checks and retries of client-go's transport.</summary>
internal static class ClientFactory
{
    /// <param name="config">Modified.</param>
    /// <param name="keepAlive">A connection gets an HTTP/2 ping after this much silence, and has as long to reply. Default 10 s.</param>
    public static IKubernetes Create(KubernetesClientConfiguration config, TimeProvider time, ILogger log, TimeSpan? keepAlive = null)
    {
        var pingDelay = keepAlive ?? TimeSpan.FromSeconds(10);
        var silenceLimit = 2 * pingDelay;
        config.HttpClientTimeout = TimeSpan.FromSeconds(30);
        config.FirstMessageHandlerSetup = handler =>
        {
            // The library's callback adds the cluster's CA to this policy.
            handler.SslOptions.CertificateChainPolicy = ChainPolicies.Trusting(roots: null);
            handler.ConnectTimeout = TimeSpan.FromSeconds(10);
            handler.KeepAlivePingPolicy = HttpKeepAlivePingPolicy.Always;
            (handler.KeepAlivePingDelay, handler.KeepAlivePingTimeout) = (pingDelay, silenceLimit);

            // .NET pings only a connection that can take another request, so not one with all streams in use or after a GOAWAY.
            handler.PlaintextStreamFilter = (context, _) => new(context.NegotiatedHttpVersion == HttpVersion.Version20
                ? new ReadTimeoutStream(context.PlaintextStream, silenceLimit, LogSilence)
                : context.PlaintextStream);
        };
        return new k8s.Kubernetes(config, new RetryAfterHandler(time));

        void LogSilence() =>
            log.LogWarning("A connection to the API server went silent for {Seconds} s; replacing it", silenceLimit.TotalSeconds);
    }

    /// <summary>Repeats a request that the API server rejects with Retry-After, as API Priority and Fairness does.</summary>
    private sealed class RetryAfterHandler(TimeProvider time) : DelegatingHandler
    {
        private const int MaxRetries = 10;

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            for (var retries = 0; ; retries++)
            {
                var response = await base.SendAsync(request, cancellationToken);
                if (response.StatusCode is not (HttpStatusCode.TooManyRequests or >= HttpStatusCode.InternalServerError)
                    || response.Headers.RetryAfter?.Delta is not { } delay || retries == MaxRetries)
                    return response;
                response.Dispose();
                await Task.Delay(delay, time, cancellationToken);
            }
        }
    }
}
