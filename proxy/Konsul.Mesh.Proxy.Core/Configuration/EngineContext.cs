using Konsul.Mesh.Model;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>What the host gives an engine, and the engine gives each of its parts.</summary>
internal sealed record EngineContext(ProxyEngineOptions Options, MeshMetrics Metrics, TimeProvider Time, IRandom Random, ILogger Log);
