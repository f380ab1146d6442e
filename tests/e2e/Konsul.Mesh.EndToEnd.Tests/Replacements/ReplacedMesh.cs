using System.Collections.Immutable;
using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>
/// Two datacenters with ACLs, joined through mesh gateways, and a host for each machine. Each has three servers, two mesh gateways and two
/// instances. dc1 also has two ingress gateways, two terminating gateways, and a caller for each gateway mode.
/// </summary>
internal sealed class ReplacedMesh : IAsyncDisposable
{
    public static readonly string[] Datacenters = ["dc1", "dc2"];
    public static readonly string[] Modes = ["local", "remote"];

    private const int HostCount = 23;

    private readonly FakeApp _app;
    private readonly MachineCommands _commands;
    private readonly bool _isPeered;
    private readonly Queue<string> _freeHosts;
    private readonly List<(string Name, ProgramProcess Process)> _started = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(3) };
    private ImmutableList<Machine> _machines = [];
    private int _names;

    private ReplacedMesh(Hosts hosts, CountingApp calls, FakeApp app, bool isPeered)
    {
        (Hosts, App, _app, _isPeered) = (hosts, calls, app, isPeered);
        _commands = new MachineCommands(hosts, isPeered, app.Port);
        _freeHosts = new Queue<string>(hosts.Names);
    }

    public Hosts Hosts { get; }

    public CountingApp App { get; }

    /// <summary>Those that are ready and have not been told to stop, as a load balancer would know them.</summary>
    public IReadOnlyList<Machine> Machines => _machines;

    /// <param name="isPeered">Whether dc2 is a mesh of its own, and not a secondary datacenter.</param>
    public static async Task<ReplacedMesh> CreateAsync(bool isPeered)
    {
        Assert.SkipWhen(Programs.Find("haproxy") is null, "haproxy is not installed");
        var hosts = await TestHosts.CreateAsync([.. Enumerable.Range(0, HostCount).Select(i => $"h{i}")]);
        hosts.OpensProxies = true;
        hosts.Log = null;
        var calls = new CountingApp();
        var app = await FakeApp.StartAsync(calls.HandleAsync, HttpProtocols.Http2, address: hosts.Network.BridgeAddress);
        return new ReplacedMesh(hosts, calls, app, isPeered);
    }

    public async Task StartAsync()
    {
        await File.WriteAllTextAsync(Hosts.PathOf("kek"), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        var settings = new MeshSettings(this, _commands.Tokens, _isPeered);
        foreach (var datacenter in Datacenters)
        {
            await StartNewAsync(Role.Server, datacenter, count: 3);
            await settings.WriteAsync(datacenter);
            await StartNewAsync(Role.MeshGateway, datacenter, count: 2);
            await StartNewAsync(Role.Instance, datacenter, count: 2);
        }

        await Task.WhenAll(Modes.Select(mode => StartAsync(new Machine(Role.Caller, "dc1", mode, _freeHosts.Dequeue()))));
        await settings.LinkAsync(externalAddress: Hosts[All(Role.Caller, "dc1")[0].Host].Address);
        await StartNewAsync(Role.IngressGateway, "dc1", count: 2);
        await StartNewAsync(Role.TerminatingGateway, "dc1", count: 2);
    }

    public List<Machine> All(Role role, string datacenter) => [.. _machines.Where(m => m.Role == role && m.Datacenter == datacenter)];

    /// <summary>With a new name, and the address that has been free for longest.</summary>
    public Machine Create(Role role, string datacenter) =>
        new(role, datacenter, $"{role}-{datacenter}-{++_names}".ToLowerInvariant(), _freeHosts.Dequeue());

    public void Release(Machine machine) => _freeHosts.Enqueue(machine.Host);

    /// <param name="units">By default, all.</param>
    public async Task StartAsync(Machine machine, params string[] units)
    {
        foreach (var unit in units.Length > 0 ? units : machine.Units)
        {
            var name = $"{machine.Name}-{unit}";
            var process = machine.Programs[unit] = Hosts.Start(machine.Host, _commands.Of(machine, unit), name);
            lock (_started)
            {
                _started.Add((name, process));
            }

            if (MachineCommands.ReadinessOf(unit) is var (port, path))
            {
                await Deployment.UntilAsync($"{name} is ready", async () =>
                {
                    process.ThrowIfEnded();
                    await _http.GetStringAsync($"http://{Hosts[machine.Host].At(port)}{path}");
                });
            }
        }

        Admit(machine);
    }

    public void Admit(Machine machine) => Update(machines => machines.Contains(machine) ? machines : machines.Add(machine));

    public void Withdraw(Machine machine) => Update(machines => machines.Remove(machine));

    /// <summary>A request with the management token to one of the datacenter's servers.</summary>
    public async Task<JsonNode?> CallAsync(string datacenter, HttpMethod method, string path, object? body = null)
    {
        var servers = All(Role.Server, datacenter);
        var url = $"http://{Hosts[servers[Random.Shared.Next(servers.Count)].Host].At(8500)}{path}";
        using var request = new HttpRequestMessage(method, url) { Content = body is null ? null : JsonContent.Create(body) };
        request.Headers.Add("X-Consul-Token", Deployment.RootToken);
        using var response = await _http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        return !response.IsSuccessStatusCode ? throw new HttpRequestException($"{url}: {(int)response.StatusCode} {text}")
            : text.Length == 0 ? null
            : JsonNode.Parse(text);
    }

    /// <summary>Until exactly the running servers are members, and all of them vote and are healthy.</summary>
    public Task UntilServersSettleAsync(string datacenter) => Deployment.UntilAsync($"the servers of {datacenter} settle", async () =>
    {
        var members = (await CallAsync(datacenter, HttpMethod.Get, "/v1/operator/autopilot/health"))!["Servers"]!.AsArray();
        var found = members.Select(member => (bool)member!["Voter"]! ? (string?)member["Name"] : $"learner {member["Name"]}");
        Assert.Equal(All(Role.Server, datacenter).Select(server => server.Name).Order(), found.Order());
    });

    /// <summary>Writes the log of every program that has run to a folder of <c>artifacts/soak</c>.</summary>
    public void SaveLogs(string name)
    {
        var folder = Directory.CreateDirectory(Path.Combine(Programs.Root, "artifacts", "soak", name)).FullName;
        foreach (var runs in _started.GroupBy(started => started.Name))
        {
            File.WriteAllLines(Path.Combine(folder, $"{runs.Key}.log"), runs.SelectMany(run => run.Process.Lines));
        }
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await Hosts.DisposeAsync();
        await _app.DisposeAsync();
    }

    private Task StartNewAsync(Role role, string datacenter, int count)
    {
        List<Machine> machines = [.. Enumerable.Range(0, count).Select(_ => Create(role, datacenter))];

        // The first servers have to find each other before any of them is ready.
        Update(known => role == Role.Server ? known.AddRange(machines) : known);
        return Task.WhenAll(machines.Select(machine => StartAsync(machine)));
    }

    private void Update(Func<ImmutableList<Machine>, ImmutableList<Machine>> change)
    {
        lock (_started)
        {
            _machines = change(_machines);
            foreach (var datacenter in Datacenters)
            {
                Hosts.SetRecords($"servers.{datacenter}.test", AddressesOf(Role.Server, datacenter));
                Hosts.SetRecords($"gateways.{datacenter}.test", AddressesOf(Role.MeshGateway, datacenter));
            }
        }

        string[] AddressesOf(Role role, string datacenter) => [.. All(role, datacenter).Select(machine => Hosts[machine.Host].Address)];
    }
}
