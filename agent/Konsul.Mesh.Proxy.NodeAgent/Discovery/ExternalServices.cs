using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Proxy.NodeAgent.Local;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.Proxy.NodeAgent.Sync;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.NodeAgent.Discovery;

/// <summary>Keeps the instances of each --discover source in the local catalog, which holds the last good set across restarts.</summary>
/// <param name="token">The token that registers them; null for the agent's own.</param>
internal sealed class ExternalServices(
    LocalCatalog local, NodeSync sync, Func<string?> token, AgentMetrics metrics, TimeProvider time, ILogger log)
{
    /// <summary>Marks a discovered instance. The value is the source's URL scheme.</summary>
    public const string MetaKey = "konsul-discovered";

    public const int MaxInstances = 1000;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    private IEnumerable<ServiceInstance> Registered => local.Catalog.InstancesOn(local.NodeName).Where(s => s.Meta.ContainsKey(MetaKey));

    /// <summary>Removes the instances of sources that are no longer configured, and starts a loop for each source.</summary>
    public List<Task> Start(ImmutableArray<DiscoverOption> options, CancellationToken cancellation)
    {
        try
        {
            Remove(Registered.Where(instance => !options.Any(option => option.Service == instance.Name)));
        }
        catch (ApiException e)
        {
            log.LogWarning("Cannot remove services that are no longer in --discover: {Reason}", e.Message);
        }

        return [.. options.Select(option => FollowAsync(option, cancellation))];
    }

    /// <returns>Why the instance cannot be registered; null if it can.</returns>
    private static string? Check(ServiceInstance instance)
    {
        if (instance is not { Address.Length: > 0, Port: > 0 and <= ushort.MaxValue })
            return "it has no address or no valid port";
        try
        {
            ServiceTranslator.CheckAddress("Address", instance.Address);
            ServiceTranslator.CheckMeta("Invalid Service Meta", instance.Meta);
            return null;
        }
        catch (ApiException e)
        {
            return e.Message;
        }
    }

    private async Task FollowAsync(DiscoverOption option, CancellationToken cancellation)
    {
        IInstanceProvider provider = option.IsDns ? new DnsProvider(option, time) : new ConsulProvider(option, time);
        using var owned = provider as IDisposable;
        var template = new ServiceInstance { Node = local.NodeName, Id = "", Name = QualifiedName.NameOf(option.Service) };
        template = template with { Meta = template.Meta.Add(MetaKey, option.Url.Scheme) };
        string? logged = null;
        var source = new Condition(log, "discovery", "Make the source reachable, or correct `--discover`.");
        while (true)
        {
            var (isUp, pause) = (false, option.Refresh < RetryInterval ? option.Refresh : RetryInterval);
            string? problem;
            try
            {
                problem = await UpdateAsync(option.Service, await provider.ReadAsync(template, cancellation));
                (isUp, pause) = (true, provider.Pause);
            }
            catch (Exception e) when (e is IOException or HttpRequestException or TimeoutException or JsonException or ApiException
                or CryptographicException or UnauthorizedAccessException)
            {
                problem = $"keeping the last instances: {(e is HttpRequestException ? e.GetBaseException() : e).Message}";
            }

            metrics.DiscoveryUp.With(option.Service).Set(isUp ? 1 : 0);
            source.Update(isUp ? null : $"Discovery of {option.Service} fails; {problem}");
            if (problem != logged)
            {
                var level = problem is null ? LogLevel.Information : LogLevel.Warning;
                log.Log(level, "Discovery of {Service}: {State}", option.Service, problem ?? "recovered");
                logged = problem;
            }

            await Task.Delay(pause, time, cancellation);
        }
    }

    /// <returns>A warning about a skipped instance, or null.</returns>
    private async Task<string?> UpdateAsync(string service, List<ServiceInstance> found)
    {
        if (found.Count > MaxInstances)
            throw new IOException($"the source has more than {MaxInstances} instances");
        var wanted = found.Where(s => Check(s) is null)
            .Select(s => s with { Id = $"discovered:{s.Name}:{s.Address}:{s.Port}", PassingWeight = Math.Clamp(s.PassingWeight, 1, 65535) })
            .Select(s => s.InNamespace(QualifiedName.NamespaceOf(service))).DistinctBy(s => s.Id).ToDictionary(s => s.Id);
        var skipped = found.Select(Check).FirstOrDefault(reason => reason is not null);
        if (wanted.Count == 0 && skipped is not null)
            throw new IOException($"every instance is invalid: {skipped}");

        if (wanted.Values.Where(s => !IsRegistered(s)).ToImmutableArray() is [_, ..] changed)
        {
            Apply(new Register { Node = local.Node!, SkipNodeUpdate = true, Services = changed });

            // NodeSync sends removals first, which would leave a service without instances when all of them are replaced.
            await sync.FlushAsync();
        }

        Remove(Registered.Where(s => s.Name == service && !wanted.ContainsKey(s.Id)));
        return skipped is null ? null : $"skipping an instance: {skipped}";
    }

    private bool IsRegistered(ServiceInstance wanted) => local.Catalog.Instance(local.NodeName, wanted.Id) is { } known
        && (known.Name, known.Address, known.Port, known.PassingWeight) == (wanted.Name, wanted.Address, wanted.Port, wanted.PassingWeight)
        && known.Tags.SequenceEqual(wanted.Tags) && known.Meta.ToHashSet().SetEquals(wanted.Meta) && local.TokenOf(wanted.Id) == token();

    private void Remove(IEnumerable<ServiceInstance> instances)
    {
        // Without IDs, the command would remove the node.
        if (instances.Select(instance => instance.Id).ToImmutableArray() is [_, ..] ids)
            Apply(new Deregister { Node = local.NodeName, ServiceIds = ids });
    }

    private void Apply(Command command)
    {
        if (local.Apply(command, _ => token()) is { Success: false } result)
            throw ApiException.Failed($"The agent's catalog refused the change: {result.Reason}");
    }
}
