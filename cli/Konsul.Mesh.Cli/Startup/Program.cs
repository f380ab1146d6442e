using Konsul.Mesh.Cli;
using Konsul.Mesh.Cli.Startup;

return await KonsulCtl.RunAsync(args, CliEnvironment.FromProcess());
