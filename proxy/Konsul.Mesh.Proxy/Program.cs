using System.Runtime;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy;
using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Transport.Buffers;

// Blocking collections keep a small heap smaller. Directory.Build.targets says why this is no build setting.
GCSettings.LatencyMode = GCLatencyMode.Batch;
HomeDirectory.EnsureSet();
var environment = ProcessEnvironment.FromProcess(args);

// No other thread may run yet.
var pagingWarning = TypeDataPaging.Start(environment);
var buffers = new BufferBudget();
var collector = new Collector(new ProcessMemory(buffers), buffers.Pool, TimeProvider.System);
BufferMonitor.StartForProcess(buffers, collector);
using var trimmer = new IdleTrimmer(collector, TimeProvider.System) { TrimsWhileBusy = AgentProgram.IsWanted(environment) }.Start();
return await ProxyProgram.RunAsync(environment, buffers, collector, pagingWarning);
