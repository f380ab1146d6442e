using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Agents;

/// <summary>Consul's ecosystem against node agents, with default addresses.</summary>
[Collection(nameof(AgentMesh))]
public sealed class AgentToolTests(AgentMesh mesh)
{
    [Fact]
    public async Task ConsulCli_WorksThroughAnAgent()
    {
        mesh.Install("consul");

        var members = await mesh.RunAsync("api0", "~/consul members");
        Assert.Matches("api1 .* alive +client", members);
        Assert.Matches("s0 .* alive +server", members);
        await mesh.RunAsync("api0", "~/consul kv put cli/key value");
        Assert.Equal("value", await mesh.RunAsync("api1", "~/consul kv get cli/key"));
        Assert.Contains("\"Node\":\"api1\"", await mesh.RunAsync(
            "api1", $"~/consul lock -shell=false cli/lock curl -s -H X-Consul-Token:{AgentMesh.Root} localhost:8500/v1/session/list"));
        await mesh.RunAsync("api0", "~/consul services register -name=cli -port=1");
        Assert.Contains("cli", await mesh.RunAsync("api0", "~/consul catalog services"), StringComparison.Ordinal);
        await mesh.RunAsync("api0", "~/consul maint -enable -service=cli");
        await mesh.UntilPassingAsync("api1", "cli");
        Assert.Contains("server = false", await mesh.RunAsync("api0", "~/consul info"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task TwoNomadClients_KeepTheirServices_AndTraefikRoutesToThem()
    {
        mesh.Install("nomad");
        mesh.Install("traefik");
        List<ProgramProcess> started = [StartNomad("api0", isServer: true), StartNomad("api1", isServer: false)];
        try
        {
            // The second client finds the Nomad server through its agent.
            using var nomad = mesh.Hosts.Client("api0", 4646);
            JsonArray nodes = [];
            await Deployment.UntilAsync("both clients are ready", async () =>
            {
                started.ForEach(process => process.ThrowIfEnded());
                nodes = (await nomad.GetFromJsonAsync<JsonArray>("/v1/nodes"))!;
                Assert.Equal(2, nodes.Count(node => (string?)node!["Status"] == "ready"));
            });
            var attributes = (await nomad.GetFromJsonAsync<JsonNode>($"/v1/node/{nodes[0]!["ID"]}"))!["Attributes"]!;
            Assert.Equal(["false", "true", "8503", "8600"], "server connect grpc dns.port".Split(' ')
                .Select(a => (string?)attributes[$"consul.{a}"]));

            await File.WriteAllTextAsync(mesh.Hosts.PathOf("job.hcl"), $$"""
                job "hello" {
                  type = "system"
                  group "web" {
                    network {
                      port "http" {}
                    }
                    service {
                      name = "hello"
                      port = "http"
                      tags = ["traefik.enable=true", "traefik.http.routers.hello.rule=PathPrefix(`/`)"]
                      check {
                        type     = "http"
                        path     = "/"
                        interval = "1s"
                        timeout  = "10s"
                      }
                    }
                    task "web" {
                      driver = "raw_exec"
                      config {
                        command = "/usr/bin/python3"
                        args    = ["-m", "http.server", "${NOMAD_PORT_http}", "--directory", "local"]
                      }
                      template {
                        data        = "{{"{{"}} key \"greeting\" {{"}}"}} from {{"{{"}} env \"node.unique.name\" {{"}}"}}"
                        destination = "local/index.html"
                      }
                    }
                  }
                }
                """);
            await mesh.MustAsync("s0", "PUT /v1/kv/greeting", "hello");
            await mesh.RunAsync("api0", "~/nomad job run -detach ~/job.hcl");
            await mesh.UntilPassingAsync("s0", "hello", "api0", "api1");
            await mesh.UntilPassingAsync("s0", "nomad-client", "api0", "api1");

            started.Add(mesh.Start("api1", "~/traefik --global.checknewversion=false --global.sendanonymoususage=false "
                + "--entrypoints.web.address=:8000 --providers.consulcatalog.exposedbydefault=false "
                + $"--providers.consulcatalog.watch=true --providers.consulcatalog.endpoint.token={AgentMesh.Root}"));
            using var traefik = mesh.Hosts.Client("api1", 8000);
            var seen = new HashSet<string>();
            await Deployment.UntilAsync("Traefik reaches both", async () =>
            {
                seen.Add(await traefik.GetStringAsync("/"));
                Assert.Equal(["hello from api0", "hello from api1"], seen.Order());
            });

            // Nomad removes the services with its prefix that it finds on its agent and does not know.
            var own = (await mesh.MustAsync("api1", "GET /v1/agent/services")).Json.AsObject();
            Assert.Single(own, service => (string?)service.Value!["Service"] == "hello");
            await mesh.RunAsync("api0", "~/nomad job stop -detach hello");
            await Deployment.UntilAsync("the tasks have ended", async () => Assert.All(
                (await nomad.GetFromJsonAsync<JsonArray>("/v1/allocations"))!, a => Assert.Equal("complete", (string?)a!["ClientStatus"])));
            foreach (var host in new[] { "api0", "api1" })
                await mesh.UntilAsync(host, "GET /v1/agent/services", reply => !reply.Text.Contains("hello", StringComparison.Ordinal));
            await mesh.UntilAsync("s0", "GET /v1/catalog/service/hello", reply => reply.Text == "[]");
        }
        finally
        {
            started.ForEach(process => process.Send(Signal.Kill));
            started.ForEach(process => TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', process.Lines.TakeLast(25))));
        }
    }

    private ProgramProcess StartNomad(string host, bool isServer)
    {
        var address = mesh.Hosts[host].Address;
        File.WriteAllText(mesh.Hosts.PathOf($"nomad-{host}.hcl"), $$"""
            data_dir             = "{{mesh.Hosts.PathOf($"nomad-{host}")}}"
            disable_update_check = true
            advertise {
              http = "{{address}}"
              rpc  = "{{address}}"
              serf = "{{address}}"
            }
            server {
              enabled          = {{(isServer ? "true" : "false")}}
              bootstrap_expect = {{(isServer ? 1 : 0)}}
              num_schedulers   = 1
              heartbeat_grace  = "10m" # A busy machine must not look like a lost node.
            }
            client {
              enabled           = true
              cpu_total_compute = 1000
              network_interface = "eth0"
              options = {
                "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,vault"
                "driver.allowlist"     = "raw_exec"
              }
              template { use_client_consul_token = true }
            }
            plugin "raw_exec" {
              config { enabled = true }
            }
            """);
        return mesh.Start(host, $"~/nomad agent -config ~/nomad-{host}.hcl");
    }
}
