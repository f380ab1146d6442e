using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy;
using Konsul.Mesh.Transport.Buffers;

HomeDirectory.EnsureSet();
BufferMonitor.StartForProcess();
using var trimmer = new IdleTrimmer(ProcessMemory.Instance, TimeProvider.System).Start();
return await ProxyProgram.RunAsync(ProcessEnvironment.FromProcess(args));
