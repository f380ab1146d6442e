using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy;
using Konsul.Mesh.Transport.Buffers;

HomeDirectory.EnsureSet();
var buffers = new BufferBudget();
var memory = new ProcessMemory(buffers);
BufferMonitor.StartForProcess(buffers, memory);
using var trimmer = new IdleTrimmer(memory, TimeProvider.System).Start();
return await ProxyProgram.RunAsync(ProcessEnvironment.FromProcess(args), buffers, memory);
