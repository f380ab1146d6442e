using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands.Connect;

/// <summary>
/// Redirects the app traffic of this machine or network namespace to its sidecar. Accepts Consul's flags, also with a single dash.
/// </summary>
internal static class RedirectTrafficCommand
{
    private const int DefaultOutboundPort = 15001;

    private static readonly Option<string?> ProxyId = Flag<string?>("proxy-id", "Service ID of the sidecar proxy whose ports to use");
    private static readonly Option<uint?> ProxyUid = Flag<uint?>(
        "proxy-uid", "User ID of the sidecar proxy; its traffic is not redirected");
    private static readonly Option<int?> InboundPort = Flag<int?>(
        "proxy-inbound-port", "Inbound (mTLS) port of the sidecar proxy [default: as registered]");
    private static readonly Option<int?> OutboundPort = Flag<int?>(
        "proxy-outbound-port", "Outbound port of the sidecar proxy [default: as configured, or 15001]");
    private static readonly Option<int[]> OpenInbound = Flag<int[]>(
        "exclude-inbound-port", "Inbound port to exclude from redirection (repeatable)");
    private static readonly Option<int[]> OpenOutbound = Flag<int[]>(
        "exclude-outbound-port", "Outbound port to exclude from redirection (repeatable)");
    private static readonly Option<string[]> OpenNetworks = Flag<string[]>(
        "exclude-outbound-cidr", "Outbound CIDR to exclude from redirection (repeatable)");
    private static readonly Option<uint[]> OpenUsers = Flag<uint[]>("exclude-uid", "User ID to exclude from redirection (repeatable)");
    private static readonly Option<bool> DryRun = new("--dry-run") { Description = "Print the nftables rules without applying them" };
    private static readonly Option<bool> Remove = new("--remove") { Description = "Remove the redirection rules" };

    public static Command Create(CliEnvironment environment) =>
        new Command("redirect-traffic", "Redirect an application's traffic to its sidecar proxy using nftables")
        {
            ProxyId, ProxyUid, InboundPort, OutboundPort, OpenInbound, OpenOutbound, OpenNetworks, OpenUsers, DryRun, Remove,
        }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var remove = run.Value(Remove);
        if (!Platform.IsLinux && !run.Value(DryRun))
        {
            throw new CliException(CliExit.Usage, $"redirect-traffic is not supported on {Platform.Name}, except with --dry-run");
        }

        var rules = remove ? RedirectRules.Removal : (await RulesAsync(run)).ToString();
        if (run.Value(DryRun))
        {
            return new CommandResult { Raw = Encoding.UTF8.GetBytes(rules), Data = rules };
        }

        await ApplyAsync(rules, run.Cancellation);
        return new CommandResult { Message = remove ? "Removed the traffic redirection rules." : "Applied the traffic redirection rules." };
    }

    private static async Task<RedirectRules> RulesAsync(Invocation run)
    {
        var user = run.Value(ProxyUid) ?? throw new CliException(CliExit.Usage, "--proxy-uid is required");
        var (inbound, outbound) = (run.Value(InboundPort), run.Value(OutboundPort));
        if (run.Value(ProxyId) is { } id)
        {
            var sidecar = await run.Api.GetAsync($"/v1/agent/service/{ApiPath.Segment(id)}", run.Cancellation);
            var registration = sidecar.IsFound
                ? sidecar.Object()
                : throw new CliException(CliExit.Failed, $"service ID \"{id}\" not found");
            if (registration.Text("Kind") != "connect-proxy")
            {
                throw new CliException(CliExit.Failed, $"service \"{id}\" is not a sidecar proxy");
            }

            inbound ??= Number(registration, "Port");
            var proxy = registration.Member("Proxy");
            outbound ??= Number(proxy.Member("TransparentProxy"), "OutboundListenerPort") ?? await ConfiguredPortAsync(run, proxy.Text("DestinationServiceName"));
        }

        return new RedirectRules(
            user,
            Port(InboundPort, inbound ?? throw new CliException(CliExit.Usage, "--proxy-inbound-port is required without --proxy-id")),
            Port(OutboundPort, outbound ?? DefaultOutboundPort))
        {
            OpenInboundPorts = [.. (run.Value(OpenInbound) ?? []).Select(p => Port(OpenInbound, p))],
            OpenOutboundPorts = [.. (run.Value(OpenOutbound) ?? []).Select(p => Port(OpenOutbound, p))],
            OpenNetworks = [.. (run.Value(OpenNetworks) ?? []).Select(Network)],
            OpenUsers = run.Value(OpenUsers) ?? [],
        };
    }

    /// <summary>TransparentProxy.OutboundListenerPort from service-defaults, else proxy-defaults; null if unset.</summary>
    private static async Task<int?> ConfiguredPortAsync(Invocation run, string service)
    {
        foreach (var path in new[] { $"/v1/config/service-defaults/{ApiPath.Segment(service)}", "/v1/config/proxy-defaults/global" })
        {
            var entry = await run.Api.GetAsync(path, run.Cancellation);
            if (entry.IsFound && Number(entry.Object().Member("TransparentProxy"), "OutboundListenerPort") is { } port)
            {
                return port;
            }
        }

        return null;
    }

    private static async Task ApplyAsync(string rules, CancellationToken cancellation)
    {
        Process nft;
        try
        {
            nft = Process.Start(new ProcessStartInfo("nft", ["-f", "-"]) { RedirectStandardInput = true, RedirectStandardError = true })!;
        }
        catch (Win32Exception e)
        {
            throw new CliException(CliExit.Failed, $"cannot run nft (install the nftables package): {e.Message}");
        }

        using (nft)
        {
            await nft.StandardInput.WriteAsync(rules);
            nft.StandardInput.Close();
            var said = await nft.StandardError.ReadToEndAsync(cancellation);
            await nft.WaitForExitAsync(cancellation);
            if (nft.ExitCode != 0)
            {
                throw new CliException(CliExit.Failed, $"nft rejected the rules: {said.Split('\n')[0]}");
            }
        }
    }

    private static int? Number(System.Text.Json.Nodes.JsonNode? node, string name) =>
        int.TryParse(node.Text(name), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0 ? number : null;

    private static int Port(Option option, int port) =>
        port is > 0 and <= ushort.MaxValue
            ? port
            : throw new CliException(CliExit.Usage, $"{option.Name} must be between 1 and {ushort.MaxValue}, got {port}");

    private static IPNetwork Network(string text) =>
        RedirectRules.ParseNetwork(text) ?? throw new CliException(
            CliExit.Usage, $"{OpenNetworks.Name} must be an IP address or a CIDR block such as 10.0.0.0/8, got \"{text}\"");

    private static Option<T> Flag<T>(string name, string description) => new($"--{name}", $"-{name}") { Description = description };
}
