using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Network;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>The command lines of a <see cref="Machine"/>. Proxies detect their addresses and keep their default drain timeout.</summary>
/// <param name="isPeered">Whether dc2 is a mesh of its own, and not a secondary datacenter.</param>
/// <param name="appPort">Where the test serves the calls that reach an app.</param>
internal sealed class MachineCommands(Hosts hosts, bool isPeered, int appPort)
{
    /// <summary>By datacenter and service.</summary>
    public Dictionary<(string Datacenter, string Service), string> Tokens { get; } = [];

    public static (int Port, string Path)? ReadinessOf(string unit) => unit switch
    {
        Machine.App => null,
        Machine.Server or Machine.Agent => (8500, "/health/ready"),
        "db" => (9091, "/ready"),
        _ => (9090, "/ready"),
    };

    public static string DataOf(Machine server) => $"data-{server.Name}";

    public string Of(Machine machine, string unit)
    {
        var servers = $"--server servers.{machine.Datacenter}.test:8503";
        return unit switch
        {
            Machine.App => AppOf(machine),
            Machine.Server => ServerOf(machine),
            Machine.Agent => $"konsul-proxy agent {servers} --agent-addr 0.0.0.0:8500 --node agent-{machine.Name} "
                + $"--cache-dir ~/agent-{machine.Name} --token {Tokens[(machine.Datacenter, unit)]}",
            Machine.Gateway => machine.Role switch
            {
                Role.MeshGateway => Proxy("gateway --kind mesh", "border", servers),
                Role.IngressGateway => Proxy("gateway --kind ingress", "ingress", servers),
                _ => Proxy("gateway --kind terminating", "egress", servers),
            },

            // It reaches the servers through the node agent.
            "db" => Proxy("sidecar --service-port 8080", unit, $"--server 127.0.0.1:8503 --service-address {hosts[machine.Host].Address}"),
            "api" => Proxy("sidecar --service-port 8080", unit, servers),
            _ => Proxy("sidecar --service-port 8080", unit, $"{servers} {string.Join(' ', Enum.GetValues<Upstream>().Select(OptionOf))}"),
        };

        string Proxy(string kind, string service, string options) =>
            $"konsul-proxy {kind} --service {service} --node {machine.Name} --token {Tokens[(machine.Datacenter, service)]} "
            + $"--admin-addr 0.0.0.0:{ReadinessOf(unit)!.Value.Port} --agent-addr 127.0.0.1:0 {options}";
    }

    private string OptionOf(Upstream upstream)
    {
        var service = upstream switch
        {
            Upstream.Api or Upstream.RemoteApi => "api",
            Upstream.Database or Upstream.RemoteDatabase => "db",
            _ => "billing",
        };
        var isRemote = upstream is Upstream.RemoteApi or Upstream.RemoteDatabase;
        return !isRemote ? $"--upstream {service}:{(int)upstream}"
            : isPeered ? $"--upstream {service}@dc2:{(int)upstream}"
            : $"--upstream {service}:{(int)upstream}:dc2";
    }

    private string ServerOf(Machine server)
    {
        var datacenter = server.Datacenter;
        var origin = datacenter == "dc1" || isPeered
            ? $"--initial-management-token {Deployment.RootToken}"
            : "--primary-datacenter dc1 --retry-join-wan gateways.dc1.test:8443";
        return $"konsul-server --datacenter {datacenter} --node-id {server.Name} --data-dir ~/{DataOf(server)} --ca-kek-file ~/kek "
            + $"--advertise-addr {hosts[server.Host].Address} --wan-addr 0.0.0.0:8302 --join-token 0123456789abcdef "
            + $"--bootstrap-expect 3 --retry-join servers.{datacenter}.test:7000 --acl-enabled {origin}";
    }

    /// <summary>HAProxy passes HTTP/1.1 and gRPC to the test. A caller's also offers its upstreams, 100 ports higher.</summary>
    private string AppOf(Machine machine)
    {
        var upstreams = Enum.GetValues<Upstream>().Where(_ => machine.Role == Role.Caller).Select(upstream => $"""
            listen {upstream}
              mode tcp
              bind :{(int)upstream + 100}
              server sidecar 127.0.0.1:{(int)upstream}

            """);
        File.WriteAllText(hosts.PathOf($"{machine.Host}.cfg"), $"""
            global
              maxconn 400
              nbthread 1
            defaults
              timeout connect 5s
              timeout client 10m
              timeout server 10m
            listen app
              mode http
              bind :8080
              # Otherwise the scheme becomes https, which Kestrel refuses without TLS.
              http-request set-uri http://app%[pathq]
              server test {hosts.Network.BridgeAddress}:{appPort} proto h2
            {string.Concat(upstreams)}
            """);
        return $"haproxy -db -f ~/{machine.Host}.cfg";
    }
}
