using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Otlp;
using Konsul.Mesh.Passwords;
using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Proxy.Sidecar;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy;

internal static class ProxyProgram
{
    public static Task<int> RunAsync(ProcessEnvironment environment, BufferBudget buffers, Collector collector, string? warning = null) =>
        AgentProgram.IsWanted(environment)
            ? AgentProgram.RunAsync(environment, buffers.IsLimited ? new MemoryCeiling(collector, buffers.MemoryLimit) : null, warning)
            : SidecarProgram.RunAsync(environment, engine => engine with
            {
                Buffers = buffers,
                Collector = collector,
                VerifyPassword = PasswordHashes.Verify,
                StartSpanExporter = SpanExporter.Start,
            });
}
