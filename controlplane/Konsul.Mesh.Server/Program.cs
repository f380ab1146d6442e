using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.ConsulAgent;
using Konsul.Mesh.Server.Startup;

HomeDirectory.EnsureSet();
var environment = ProcessEnvironment.FromProcess(args);
return args switch
{
    [AgentCommand.Verb, ..] => await AgentCommand.RunAsync(environment),
    [VersionCommand.Verb, ..] => VersionCommand.Run(environment),
    [RecoverCommand.Verb, ..] => await RecoverCommand.RunAsync(environment),
    _ => await ServerProgram.RunAsync(environment),
};
