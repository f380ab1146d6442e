using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>exported-services, and the fields that name a peer. In a row that exports services, dc2 is the peer p.</summary>
internal static class PeeringRows
{
    private const Cell InOwnMesh = Local | External;

    public static IEnumerable<Row> All() =>
    [
        Given("exported-services default Services: [{!tested Name: api, Consumers: [{!tested Peer: p}]}]").NotIn(InOwnMesh)
            .Then(Call().Reaches(FirstApi)),
        Warns("exported-services default Services: [{Name: api, Consumers: [{!tested Peer: P}]}]"),
        Warns("service-defaults web UpstreamConfig.Defaults: {!tested Peer: p}"),
        Given("exported-services default Services: [{Name: alt, Consumers: [{Peer: p}]}];"
                + "service-resolver api Redirect: {Service: alt, !tested Peer: p}")
            .WithInstances(LightAlt).NotIn(InOwnMesh | Sidecar)
            .Then(Call().Reaches(LightAlt)),
        .. Within("exported-services default Services: [{Name: '*', Consumers: [{Peer: p}]}]; ...",
        [
            Given("service-resolver api Failover.*.Targets: [{!tested Peer: p}]").WithInstances(CriticalApi, ApiInDc2).NotIn(AnyRemote)
                .Then(Call().Reaches(ApiInDc2)),
            .. AtPeer().Select(row => row.NotIn(InOwnMesh)),
        ]),
    ];

    private static IEnumerable<Row> AtPeer() =>
    [
        Given("service-intentions api Sources: [{Name: web, Action: deny, !tested Peer: p}]").Then(Call().Gets(Denied)),
        Given("service-intentions api Sources: [{Name: '*', Action: deny}, {Name: web, Action: allow, !tested Peer: p}]")
            .Then(Call().Reaches(FirstApi)),
        GivenHttp("service-intentions api Sources: [{Name: web, !tested Peer: p, Permissions: [{Action: deny, HTTP.PathExact: /x}]}]")
            .Then(Call("/x").Gets(Status(403)), Call().Reaches(FirstApi)),
        Given("service-resolver api !tested DefaultSubset: s, Subsets.s.Filter: 'Service.Meta.id == second'")
            .WithInstances(FirstApi, SecondApi).NotIn(AnyExternal)
            .Then(Calls(16).AllReach(SecondApi)),
        Given("service-defaults web UpstreamConfig.Overrides: [{Name: api, !tested Peer: p, Limits.MaxConcurrentRequests: 1}]")
            .NotIn(Tcp | Ingress)
            .Then(Call().HeldOpen().Reaches(FirstApi), Call().Gets(Status(503))),
    ];
}
