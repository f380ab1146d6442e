using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.Resilience.Queueing;
using Konsul.Mesh.Proxy.Core.Tracing;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>The parts of the engine that every request uses.</summary>
/// <param name="Tracer">Null while tracing is off.</param>
internal sealed record ForwardingServices(
    ProxyEngineOptions Options, TokenProviders Tokens, Tracer? Tracer, RequestReporter Reporter, RetryMetrics Retries,
    ConcurrencyLimiter Concurrency, DrainState Drain, TimeProvider Time, IRandom Random);
