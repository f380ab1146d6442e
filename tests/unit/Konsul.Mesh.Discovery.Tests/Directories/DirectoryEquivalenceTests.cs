using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Discovery.Tests.Directories;

/// <summary>Proxies that share entries, but differ in namespace, token, intentions and settings, each get only their own view.</summary>
public sealed class DirectoryEquivalenceTests
{
    private static readonly string[] Namespaces = ["prod", "shop", "default"];
    private static readonly (string Node, string Service)[] Callers =
        [("web-1", "prod/web"), ("web-2", "prod/web"), ("job", "prod/job"), ("cart", "shop/cart"), ("n1", "vm"), ("n2", "other")];

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    [Trait("Suite", "long")]
    public Task Directory_AfterFurtherChanges_EqualsAFreshTranslationWithoutIt(int seed, bool defaultAllow) =>
        Directory_AfterAnyChange_EqualsAFreshTranslationWithoutIt(seed, defaultAllow);

    [Theory]
    [InlineData(1, false)]
    public async Task Directory_AfterAnyChange_EqualsAFreshTranslationWithoutIt(int seed, bool defaultAllow)
    {
        await using var mesh = new DirectoryMesh();
        mesh.Options = mesh.Options with { DefaultAllow = defaultAllow, DirectoryDelay = _ => TimeSpan.FromMilliseconds(seed - 1) };
        await mesh.StartAsync();
        foreach (var (i, (node, service)) in Callers.Index())
        {
            var (ns, name) = QualifiedName.Split(service);
            if (ns == "default")
                mesh.Mesh.Register(name, 80, node: node);
            else
                mesh.Mesh.Pod(node, ns, $"10.1.0.{i}", [(name, 80)], upstreams: i == 0 ? [TestMesh.To("prod/s0", 9001)] : []);
            mesh.GrantRead(node, ns.Equals);
            await mesh.ConnectAsync(node, service);
        }

        var random = new Random(seed);
        for (var step = 0; step < 60; step++)
        {
            for (var i = random.Next(4); i >= 0; i--)
                Change(mesh, random);

            await mesh.AssertInSyncAsync();
        }
    }

    private static void Change(DirectoryMesh mesh, Random random)
    {
        var (ns, name, pod) = (Pick(Namespaces), $"s{random.Next(3)}", random.Next(3));
        var (service, entry) = (QualifiedName.Of(ns, name), $"'Namespace':'{ns}','Name':'{name}'");
        var (node, caller) = Pick(Callers);
        switch (random.Next(17))
        {
            case 0 or 1 or 2:
                var destination = Pick(service, service, QualifiedName.Of(ns, "i0"), QualifiedName.Of(ns, "*"));
                mesh.Mesh.Intend(Pick(caller, caller, "prod/*", "*/*"), destination, (IntentionAction)random.Next(2));
                break;
            case 3:
                mesh.Mesh.Apply(new AssignManualAddresses { Service = service, Addresses = [$"10.96.0.{pod}:80"] });
                break;
            case 4:
                mesh.GrantRead(node, Pick(Namespaces).Equals, service);
                break;
            case 5:
                mesh.Mesh.Apply(new Deregister { Node = $"{ns}-{name}-{pod}" });
                break;
            case 6:
                mesh.Configure($$$"""
                    'Kind':'service-router',{{{entry}}},'Routes':[{'Match':{'HTTP':{'PathPrefix':'/a'}},
                    'Destination':{'Namespace':'{{{Pick(Namespaces)}}}','Service':'s{{{pod}}}'}}]
                    """);
                break;
            case 7:
                var failover = Pick("{'Service':'s3'}", "{'Datacenters':['dc2']}");
                mesh.Configure($"'Kind':'service-resolver',{entry},'Failover':{{'*':{failover}}}");
                break;
            case 8:
                mesh.Mesh.Apply(new DeleteConfigEntry { Kind = Pick("service-router", "service-resolver"), Name = service });
                break;
            case 9:
                var limits = $"'Limits':{{'MaxConnections':{pod + 1}}}";
                var settings = Pick($"'Defaults':{{{limits}}}", $"'Overrides':[{{{entry},{limits}}}]", "");
                var (ownNamespace, own) = QualifiedName.Split(caller);
                mesh.Configure($"'Kind':'service-defaults','Namespace':'{ownNamespace}','Name':'{own}','UpstreamConfig':{{{settings}}}");
                break;
            case 10:
                mesh.Remote.Say("dc2", service, new Endpoint($"far/{name}", $"10.2.0.{pod}", 21000, 1));
                break;
            case 11 or 12:
                var backend = $"'Namespace':'{Pick(Namespaces)}','Service':'s{pod}'";
                mesh.Configure($$"""
                    'Kind':'attached-route','Namespace':'{{Pick(Namespaces)}}','Name':'r',
                    'Rules':[{'Splits':[{ {{backend}},'Weight':100}]}],
                    'Parent':{'Namespace':'{{ns}}','Service':'{{name}}','Datacenter':'dc1'}
                    """);
                break;
            case 13:
                mesh.Mesh.Apply(new DeleteConfigEntry { Kind = "attached-route", Name = QualifiedName.Of(ns, "r") });
                break;
            default:
                (string, int)[] ports = pod == 2 ? [("i0", 0), (name, 80)] : [(name, 80)];
                mesh.Mesh.Pod($"{ns}-{name}-{pod}", ns, $"10.1.1.{pod}", ports, random.Next(3) > 0, hasSidecar: pod > 0);
                break;
        }

        T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];
    }
}
