using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Tests.Catalog;

public sealed class NodeProjectionTests
{
    private readonly StateStore _store = new();
    private readonly List<string> _evaluated = [];

    [Fact]
    public void Of_AfterAnyWrite_EqualsAFullScanAndEvaluatesOnlyThatNode()
    {
        var (random, projection) = (new Random(42), new NodeProjection<object>(Rows));
        for (var step = 1UL; step < 600; step++)
        {
            var (node, id) = ($"n{random.Next(60)}", $"s{random.Next(3)}");
            Command command = random.Next(5) switch
            {
                0 => new Deregister { Node = node },
                1 => new Deregister { Node = node, ServiceIds = [id] },
                2 => new UpdateChecks { Updates = [new() { Node = node, CheckId = id, Status = CheckStatus.Passing, Output = $"{step}" }] },
                _ => new Register
                {
                    Node = new Node { Name = node, Address = $"10.0.0.{random.Next(2)}" },
                    Services = [new ServiceInstance { Node = node, Id = id, Name = id, Port = random.Next(2) }],
                    Checks = [new HealthCheck { Node = node, CheckId = id, Name = id, ServiceId = id }],
                },
            };
            _store.Apply(step, CommandCodec.Encode(command));
            _evaluated.Clear();

            var catalog = _store.View.Catalog;
            var rows = projection.Of(catalog);

            Assert.All(_evaluated, name => Assert.Equal(node, name));
            Assert.True(catalog.Nodes.SelectMany(n => Rows(catalog, n)).SequenceEqual(rows), $"step {step}");
            Assert.Same(rows, projection.Of(catalog));
        }

        Assert.NotEmpty(_store.View.Catalog.AllChecks);
    }

    private IEnumerable<object> Rows(CatalogView catalog, Node node)
    {
        _evaluated.Add(node.Name);
        return [node, .. catalog.InstancesOn(node.Name), .. catalog.Checks(node.Name)];
    }
}
