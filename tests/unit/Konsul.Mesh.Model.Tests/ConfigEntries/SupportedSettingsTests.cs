using System.Collections.Immutable;
using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Model.Tests.ConfigEntries;

public sealed class SupportedSettingsTests
{
    [Theory]
    [InlineData(
        "service-defaults", """ "EnvoyExtensions":[{"Name":"builtin/otel-access-logging","Required":true}] """, "EnvoyExtensions[0]")]
    [InlineData("proxy-defaults", """ "EnvoyExtensions":[{"Name":"builtin/ext-authz"}] """, "EnvoyExtensions[0]")]
    [InlineData("service-defaults", """ "Destination":{"Addresses":["bücher.example"],"Port":443} """, "Destination.Addresses")]
    [InlineData("service-defaults", """ "ExternalSNI":"a b" """, "ExternalSNI")]
    [InlineData(
        "service-defaults", """ "UpstreamConfig":{"Defaults":{"EnvoyClusterJSON":"{}"}} """, "UpstreamConfig.Defaults.EnvoyClusterJSON")]
    [InlineData("proxy-defaults", """ "Config":{"envoy_public_listener_json":"{}"} """, "Config.envoy_public_listener_json")]
    [InlineData("proxy-defaults", """ "Config":{"bind_port":20000} """, "Config.bind_port")]
    [InlineData("proxy-defaults", """ "Config":{"bind_address":"0.0.0.0"} """, "Config.bind_address")]
    [InlineData("mesh", """ "TLS":{"Outgoing":{"TLSMaxVersion":"TLSv1_2"}} """, "TLS.Outgoing.TLSMaxVersion")]
    [InlineData("mesh", """ "HTTP":{"SanitizeXForwardedClientCert":true} """, "HTTP.SanitizeXForwardedClientCert")]
    [InlineData("service-resolver", """ "Redirect":{"Peer":"East"} """, "Redirect.Peer")]
    [InlineData("service-resolver", """ "Failover":{"*":{"Targets":[{"Peer":"East"}]}} """, "Failover[\"*\"].Targets[0].Peer")]
    [InlineData("ingress-gateway", """ "TLS":{"SDS":{"ClusterName":"sds","CertResource":"edge"}} """, "TLS.SDS")]
    [InlineData(
        "ingress-gateway", """ "Listeners":[{"Port":1,"Services":[{"Name":"a","TLS":{"SDS":{"CertResource":"a"}}}]}] """,
        "Listeners[0].Services[0].TLS.SDS")]
    [InlineData(
        "jwt-provider",
        """ "JSONWebKeySet":{"Remote":{"URI":"https://a","JWKSCluster":{"TLSCertificates":{"TrustedCA":{"EnvironmentVariable":"CA"}}}}} """,
        "JSONWebKeySet.Remote.JWKSCluster.TLSCertificates.TrustedCA.EnvironmentVariable")]
    public void Require_UnsupportedSetting_IsRejectedByNameButStillLoads(string kind, string fields, string field)
    {
        var entry = Read(kind, fields);

        var error = Assert.Throws<ConfigEntryException>(() => SupportedSettings.Require(entry));

        Assert.StartsWith($"{field} ", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Require_MoreRouteLimitsThanProxiesAccept_IsRejected()
    {
        var routes = string.Join(',', Enumerable.Range(0, 100).Select(i => $$"""{"PathExact":"/{{i}}","RequestsPerSecond":1}"""));
        var entry = Read("service-defaults", $$""" "RateLimits":{"InstanceLevel":{"Routes":[{{routes}}] } } """);

        var error = Assert.Throws<ConfigEntryException>(() => SupportedSettings.Require(entry));

        Assert.Equal("RateLimits.InstanceLevel.Routes has more than 99 entries", error.Message);
    }

    [Theory]
    [InlineData("service-defaults", """ "EnvoyExtensions":[{"Name":"builtin/otel-access-logging"}] """)]
    [InlineData(
        "proxy-defaults", """ "Config":{"protocol":"http","handshake_timeout_ms":10000,"envoy_local_cluster_json":"","team":"a"} """)]
    [InlineData("mesh", """ "TLS":{"Incoming":{"TLSMinVersion":"TLSv1_3"}} """)]
    [InlineData("ingress-gateway", """ "TLS":{"Enabled":true,"SDS":{}} """)]
    public void Require_HarmlessSetting_IsAccepted(string kind, string fields) =>
        Assert.Null(Record.Exception(() => SupportedSettings.Require(Read(kind, fields))));

    [Theory]
    [InlineData("""{"bind_address":"0.0.0.0","bind_port":-1,"envoy_stats_tags":["nomad.alloc_id=1"]}""", "{}", null)]
    [InlineData("""{"envoy_gateway_no_default_bind":true,"connect_timeout_ms":5000,"envoy_prometheus_bind_addr":":1"}""", "{}", null)]
    [InlineData(
        """{"bind_port":"20000","owner":{"a":1}}""", """{"limits":{"max_connections":3},"balance_outbound_connections":"x"}""", null)]
    [InlineData("""{"bind_port":65536}""", "{}", "Proxy.Config.bind_port must be an integer from 0 to 65535")]
    [InlineData("""{"bind_address":"eth0"}""", "{}", "Proxy.Config.bind_address must be an IP address")]
    [InlineData("""{"bind_prot":1}""", "{}", "did you mean bind_port?")]
    [InlineData("""{"Max_Inbound_Conections":1}""", "{}", "did you mean max_inbound_connections?")]
    [InlineData("""{"local_idle_timeout_ms":0}""", "{}", "Proxy.Config.local_idle_timeout_ms is not supported")]
    [InlineData("""{"envoy_future_filter":"x"}""", "{}", "Proxy.Config.envoy_future_filter is not supported")]
    [InlineData("{}", """{"envoy_cluster_json":"{}"}""", "Proxy.Upstreams[0].Config.envoy_cluster_json is not supported")]
    [InlineData("{}", """{"limits":{"max_conns":3}}""", "unknown field \"Proxy.Upstreams[0].Config.limits.max_conns\"")]
    public void Check_RegistrationConfig_IsAcceptedOrRejectedByName(string config, string upstream, string? error)
    {
        var kept = ImmutableSortedDictionary<string, string>.Empty.Add("Upstreams", $$"""[{"Config":{{upstream}}}]""");

        var thrown = Record.Exception(() => ProxyConfigRules.Check(new ProxyRegistration { ConfigJson = config, Kept = kept }));

        Assert.Equal(error is null, thrown is null);
        Assert.Contains(error ?? "", thrown?.Message ?? "", StringComparison.Ordinal);
    }

    private static ConfigEntry Read(string kind, string fields) => ConfigEntryReader.Read(
        Encoding.UTF8.GetBytes($$"""{"Kind":"{{kind}}","Name":"{{(kind is "mesh" or "proxy-defaults" ? "" : "web")}}",{{fields}}}"""));
}
