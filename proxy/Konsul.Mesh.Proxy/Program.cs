using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy;

HomeDirectory.EnsureSet();
return await ProxyProgram.RunAsync(ProcessEnvironment.FromProcess(args));
