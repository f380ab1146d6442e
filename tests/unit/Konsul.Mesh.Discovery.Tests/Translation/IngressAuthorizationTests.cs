using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Tests.Translation;

/// <summary>Which clusters an ingress gateway may cache.</summary>
public sealed class IngressAuthorizationTests
{
    private const string Jwt = "'JWT':{'Providers':[{'Name':'idp'}]}";

    private readonly TestMesh _mesh = new TestMesh().WithCa();
    private readonly ResourceCache _cache = new();
    private RemoteView _remote = RemoteView.Empty;

    public IngressAuthorizationTests()
    {
        _mesh.Register("api", 80);
        var proxy = new ProxyRegistration { DestinationServiceName = "" };
        _mesh.Apply(new Register
        {
            Node = new Node { Name = "n1", Address = "10.0.0.1" },
            Services = [new() { Node = "n1", Id = "edge", Name = "edge", Kind = ServiceKind.IngressGateway, Proxy = proxy }],
        });
        Configure("'Kind':'proxy-defaults','Config':{'protocol':'http'}");
        Configure("'Kind':'jwt-provider','Name':'idp','JSONWebKeySet':{'Local':{'JWKS':'eyJrZXlzIjpbXX0='}}");
        Configure("'Kind':'ingress-gateway','Name':'edge','Listeners':[{'Port':80,'Protocol':'http','Services':[{'Name':'api'}]}]");
    }

    [Theory]
    [InlineData("'Sources':[{'Name':'edge','Action':'allow'},{'Name':'*','Action':'deny'}]", true)]
    [InlineData("'Sources':[{'Name':'*','Action':'deny'}]", false)]
    [InlineData("'Sources':[{'Name':'edge','Permissions':[{'Action':'allow','HTTP':{'Header':[{'Name':'k','Exact':'v'}]}}]}]", false)]
    [InlineData("'Sources':[{'Name':'edge','Permissions':[{'Action':'allow','HTTP':{'PathExact':'/a'}," + Jwt + "}]}]", false)]
    [InlineData("'Sources':[{'Name':'edge','Action':'allow'}]," + Jwt, false)]
    [InlineData("'Sources':[{'Name':'other','Action':'allow'}]," + Jwt, false)]
    public void Translate_Intentions_RevealOnlyWhetherAllRequestsAreAllowed(string entry, bool expected)
    {
        Assert.True(AllowsAll("api.default.dc1"));

        Configure($"'Kind':'service-intentions','Name':'api',{entry}");

        Assert.Equal(expected, AllowsAll("api.default.dc1"));
        Assert.Equal("edge", Translate().Resources.Of(ResourceType.Intentions).Values.Single().Name);
    }

    [Fact]
    public void Translate_PodWithAnotherIdentity_FollowsThatIdentitysIntentions()
    {
        _mesh.Pod("pod", "default", "10.1.0.1", [("canary", 80), ("api", 81)]);
        Assert.True(AllowsAll("api.default.dc1"));
        Assert.Contains(Topic.IntentionsFor("canary"), Translate().Topics);

        _mesh.Intend("edge", "canary", IntentionAction.Deny);

        Assert.False(AllowsAll("api.default.dc1"));
    }

    [Fact]
    public void Translate_OtherDatacenter_NeedsKnownInstancesAndAnExplicitAllow()
    {
        Configure("'Kind':'service-resolver','Name':'api','Failover':{'*':{'Datacenters':['dc2']}}");
        _mesh.Intend("edge", "api", IntentionAction.Allow);
        Assert.False(AllowsAll("api.default.dc2"));

        var pod = new Model.Snapshots.Endpoint("pod/api", "10.2.0.1", 21000, 1) { Identities = "canary" };
        _remote = _remote with { Services = _remote.Services.Add(Translate().Remote.Single(), [pod]) };
        Assert.False(AllowsAll("api.default.dc2"));

        _mesh.Intend("edge", "canary", IntentionAction.Allow);
        Assert.True(AllowsAll("api.default.dc2"));
    }

    [Fact]
    public void Translate_ExternalAuthorization_AllowsNothingInTheFieldsOfEarlierProxies()
    {
        const string Check = "'EnvoyExtensions':[{'Name':'builtin/ext-authz',"
            + "'Arguments':{'Config':{'HttpService':{'Target':{'URI':'localhost:1'}}}}}]";
        _mesh.Pod("pod", "default", "10.1.0.1", [("canary", 80), ("api", 81)]);
        _mesh.Intend("edge", "canary", IntentionAction.Allow);
        Assert.True(AllowsAll("api.default.dc1"));
        Assert.Contains(Topic.Chain("canary"), Translate().Topics);

        Configure($"'Kind':'service-defaults','Name':'canary',{Check}");
        Configure($"'Kind':'service-defaults','Name':'edge',{Check}");

        var intentions = Wire.V1.Intentions.Parser.ParseFrom(SidecarPolicy.Resource(_mesh.Store.View, "canary", defaultAllow: true));
        var listener = Wire.V1.Listener.Parser.ParseFrom(Translate().Resources.Of(ResourceType.Listener).Values.Single().Wire.Body);
        Assert.Equal((false, 0, 0), (intentions.DefaultAllow, intentions.Intentions_.Count, intentions.NamespacedIntentions.Count));
        Assert.Empty(listener.Gateway.Ingress.SelectMany(port => port.Hosts.Concat(port.GuardedHosts)));
        Assert.False(AllowsAll("api.default.dc1"));
    }

    private void Configure(string fields) => _mesh.Configure("{" + fields.Replace('\'', '"') + "}");

    private ProxyTranslation Translate() =>
        ProxyTranslator.Translate(_mesh.Store.View, "n1", "edge", TestMesh.Options, _cache, remote: _remote)!;

    private bool AllowsAll(string name)
    {
        Assert.Null(ClusterMapping.TryRead(name, Translate().Resources.Of(ResourceType.Cluster)[name].Wire.Body, out var cluster));
        return cluster!.AllowsAllRequests;
    }
}
