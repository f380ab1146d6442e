using System.Collections.Concurrent;
using Konsul.Mesh.Api.Features.HealthChecks;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Features.HealthChecks;

public sealed class FailedWriteTests
{
    [Theory]
    [InlineData("alias", typeof(UpdateChecks))]
    [InlineData("ttl", typeof(UpdateChecks))]
    [InlineData("reap", typeof(Deregister))]
    public async Task Write_ThatTimesOut_IsRetriedWithoutAnotherCatalogChange(string kind, Type command)
    {
        var minute = TimeSpan.FromMinutes(1);
        var check = new HealthCheck { Node = "n", CheckId = "c", Name = "c", ServiceId = "s", Status = CheckStatus.Critical };
        check = kind switch
        {
            "alias" => check with { Type = CheckKind.Alias, Definition = new() { AliasService = "s" } },
            "ttl" => check with { Type = CheckKind.Ttl, Status = CheckStatus.Passing, Definition = new() { Ttl = minute } },
            _ => check with { Type = CheckKind.Ttl, Definition = new() { Ttl = minute, DeregisterCriticalServiceAfter = minute } },
        };
        var store = new StateStore();
        store.Apply(1, CommandCodec.Encode(new Register
        {
            Node = new Node { Name = "n", Address = "127.0.0.1" },
            Services = [new ServiceInstance { Node = "n", Id = "s", Name = "s" }],
            Checks = [check],
        }));
        var time = new ManualTimeProvider();
        var proposed = new ConcurrentQueue<Command>();
        var state = new ReplicatedState(store, "n", new MeshMetrics(new MetricRegistry(time, new MetricRegistryOptions())).Log, time);
        state.Attach(new ManualRoleLog { Refuse = TimeOut }, null);
        await using var checks = new HealthCheckService(
            state, "n", (_, _) => true, time, SystemRandom.Instance, NullLoggerFactory.Instance);

        checks.Start();

        await Eventually.HoldsAsync("the write is proposed three times", () =>
        {
            time.Advance(minute);
            return Task.FromResult(proposed.Count >= 3);
        });
        Assert.All(proposed, c => Assert.IsType(command, c));

        Exception TimeOut(ReadOnlyMemory<byte> bytes)
        {
            proposed.Enqueue(CommandCodec.Decode(bytes.Span));
            return new TimeoutException();
        }
    }
}
