using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Otlp;
using Konsul.Mesh.Passwords;
using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Proxy.Sidecar;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy;

internal static class ProxyProgram
{
    public static Task<int> RunAsync(ProcessEnvironment environment, BufferBudget buffers, IProcessMemory memory, string? warning = null) =>
        AgentProgram.IsWanted(environment)
            ? AgentProgram.RunAsync(environment, buffers.IsLimited ? new MemoryCeiling(memory, buffers.MemoryLimit) : null, warning)
            : SidecarProgram.RunAsync(environment, engine => engine with
            {
                Buffers = buffers,
                ProcessMemory = memory,
                VerifyPassword = PasswordHashes.Verify,
                StartSpanExporter = SpanExporter.Start,
            });
}
