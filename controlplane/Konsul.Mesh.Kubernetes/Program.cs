using System.Runtime;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Kubernetes.Startup;
using Konsul.Mesh.Net;

// Blocking collections keep a small heap smaller. Directory.Build.targets says why this is no build setting.
GCSettings.LatencyMode = GCLatencyMode.Batch;
HomeDirectory.EnsureSet();
return await ControllerProgram.RunAsync(ProcessEnvironment.FromProcess(args));
