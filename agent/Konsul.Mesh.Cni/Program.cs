using Konsul.Mesh.Cni;

// With an argument, it is a probe of the daemon's own pod.
if (args is [DaemonClient.Ready or DaemonClient.Live, var socket])
{
    var reply = DaemonClient.Ask(socket, args[0], DaemonClient.Timeout) ?? "the daemon does not answer";
    Console.WriteLine(reply);
    return reply == DaemonClient.Ok ? 0 : 1;
}

if (args.Length > 0 || Environment.GetEnvironmentVariable("CNI_COMMAND") is null)
{
    Console.Error.WriteLine("konsul-cni is a CNI plugin, run by the container runtime. To probe its daemon: konsul-cni ready|live SOCKET");
    return 64;
}

var plugin = new Plugin(Environment.GetEnvironmentVariable, DaemonClient.Timeout);
using var input = Console.OpenStandardInput();
using var output = Console.OpenStandardOutput();
return plugin.Run(input, output);
