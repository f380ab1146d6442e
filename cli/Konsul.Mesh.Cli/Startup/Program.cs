using Konsul.Mesh.Cli;
using Konsul.Mesh.Cli.Startup;
using Konsul.Mesh.Net;

HomeDirectory.EnsureSet();
return await KonsulCtl.RunAsync(args, CliEnvironment.FromProcess());
