using System.Collections.Immutable;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;

/// <summary>Takes the place of the sidecar of api, whose app is then an external service with a host name.</summary>
internal static class TerminatingGateway
{
    public static async Task<Sidecar> StartAsync(
        CertFactory certs, int appPort, ServiceProtocol protocol, ProxyEngineOptions options, TimeProvider? time = null)
    {
        var gateway = await Sidecar.StartAsync(certs, "api", options, new ExternalIdentities(certs), time);
        var cluster = new Cluster
        {
            Name = LanePair.Cluster,
            Service = "api",
            Datacenter = "dc1",
            Sni = ServiceSni.For("api", "default", "dc1", certs.TrustDomain),
            Identity = certs.Id("api"),
            Protocol = protocol,
            ConnectTimeout = Eventually.DefaultTimeout,
            Outside = new OutsideRules(),
        };
        await gateway.MustApplyAsync(s => s with
        {
            Gateway = new() { Address = "127.0.0.1", Port = FreePorts.Next(), Outside = [cluster.Name] },
            Clusters = s.Clusters.SetItem(cluster.Name, cluster),
            Endpoints = s.Endpoints.SetItem(cluster.Name, [new Endpoint("o", "localhost", appPort, 1)]),
            OutsideIntentions = IntentionsOf(Sidecar.Policy("api", IntentionAction.Allow)),
        });
        return gateway;
    }

    public static ImmutableDictionary<string, IntentionPolicy> IntentionsOf(IntentionPolicy policy) =>
        ImmutableDictionary<string, IntentionPolicy>.Empty.Add("api", policy);

    /// <summary>The rewritten Host header has the app's port, which differs between the runs that are compared.</summary>
    public static string MaskPort(string text, int appPort) => text.Replace($"localhost:{appPort}", "localhost:PORT");
}
