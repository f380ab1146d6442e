using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Kubernetes.Startup;
using Konsul.Mesh.Net;

HomeDirectory.EnsureSet();
return await ControllerProgram.RunAsync(ProcessEnvironment.FromProcess(args));
