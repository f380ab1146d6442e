using System.Text;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Warnings;

namespace Konsul.Mesh.Model.Tests.ConfigEntries;

public sealed class ExternalCheckReaderTests
{
    private const string Target = "'Target':{'URI':'localhost:9191'}";
    private const string Http = "'HttpService':{" + Target + "}";

    [Theory]
    [InlineData("""
        Kind = "service-defaults" Name = "api" Namespace = "prod"
        EnvoyExtensions { Name = "builtin/ext-authz" Arguments { Config { status_on_error = "503"
          grpc_service = [{ Target { Service { Name = "opa" } } allowed_upstream_headers { Exact = "x-user" } }] } } }
        """)]
    [InlineData("""
        {"apiVersion":"konsul.io/v1alpha1","kind":"ServiceDefaults","metadata":{"name":"api","namespace":"prod"},
         "spec":{"envoyExtensions":[{"name":"builtin/ext-authz","arguments":{"proxyType":"connect-proxy","listenerType":"inbound","config":{
           "statusOnError":503,"grpcService":{"target":{"service":{"name":"opa"}},"allowedUpstreamHeaders":[{"exact":"x-user"}]}}}}]}}
        """)]
    public void Read_HclOrCustomResource_GivesTheSameCheck(string text)
    {
        var node = text[0] == '{' ? KubernetesResources.ToEntry(JsonFileParser.Parse(text, lenient: false)) : HclParser.ParseFile(text);
        var entry = new EntryDocument(node).Read();

        var check = ExternalCheckReader.Compile(Assert.Single(ExternalCheckReader.Of(entry)).Arguments, entry.Name, isMeshWide: false);

        Assert.Equal(("prod/opa", 503, false, 1), (check.Service, check.StatusOnError, check.FailureModeAllow, check.Timeout.Seconds));
        Assert.True(check.AllowedUpstreamHeaders!.Matches("X_User"));
        Assert.Empty(SettingWarnings.Of(entry));
    }

    [Theory]
    [InlineData("Config", "")]
    [InlineData("Config", Http + ",'GrpcService':{}")]
    [InlineData("ProxyType", Http, "'ProxyType':'mesh-gateway',")]
    [InlineData("ListenerType", Http, "'ListenerType':'outbound',")]
    [InlineData("Config.Typo", Http + ",'Typo':1")]
    [InlineData("http_service", Http + ",'http_service':{}")]
    [InlineData("StatusOnError", Http + ",'StatusOnError':200")]
    [InlineData("FailureModeAllow", Http + ",'FailureModeAllow':true")]
    [InlineData("IncludePeerCertificate", Http + ",'IncludePeerCertificate':true")]
    [InlineData("TransportApiVersion", Http + ",'TransportApiVersion':'V2'")]
    [InlineData("MaxRequestBytes", Http + ",'WithRequestBody':{'MaxRequestBytes':2000000}")]
    [InlineData("AllowedUpstreamHeaders", "'FailureModeAllow':true,'GrpcService':{" + Target + "}")]
    [InlineData("SafeRegex", "'GrpcService':{" + Target + ",'AllowedUpstreamHeaders':[{'SafeRegex':'('}]}")]
    [InlineData("InitialMetadata[0].Key", "'GrpcService':{" + Target + ",'InitialMetadata':[{'Key':'content-length'}]}")]
    [InlineData("PathPrefix", "'HttpService':{" + Target + ",'PathPrefix':'/a b'}")]
    [InlineData("URI", "'HttpService':{'Target':{'URI':'authz.test:80'}}")]
    [InlineData("URI", "'HttpService':{'Target':{'URI':'https://localhost:1'}}")]
    [InlineData("Timeout", "'HttpService':{'Target':{'URI':'[::1]:1','Timeout':5}}")]
    [InlineData("Service.Name", "'HttpService':{'Target':{'Service':{'Name':'api'}}}")]
    public void InvalidArgument_IsRefusedByNameButLoadsAsACheckThatDenies(string field, string config, string arguments = "")
    {
        var json = Json(config, arguments);

        Assert.EndsWith($".{field}", Assert.Throws<ConfigEntryException>(() => ConfigEntryReader.ReadNew(json)).Path);
        var stored = Assert.Single(ExternalCheckReader.Of(ConfigEntryReader.Read(json)));
        Assert.NotNull(ExternalCheckReader.Compile(stored.Arguments, "api", isMeshWide: false).Error);
    }

    [Theory]
    [InlineData("InsertOptions", Http, "'InsertOptions':{'Location':'First'},")]
    [InlineData("ClearRouteCache", Http + ",'ClearRouteCache':false")]
    [InlineData("BootstrapMetadataLabelsKey", Http + ",'BootstrapMetadataLabelsKey':'k'")]
    [InlineData("MetadataContextNamespaces", Http + ",'MetadataContextNamespaces':['n']")]
    [InlineData("PackAsBytes", Http + ",'WithRequestBody':{'MaxRequestBytes':1,'PackAsBytes':true}")]
    [InlineData("AllowedUpstreamHeaders", "'GrpcService':{" + Target + "}")]
    [InlineData("FromHeaders", "'HttpService':{" + Target + ",'AuthorizationResponse':{'DynamicMetadataFromHeaders':[{'Exact':'a'}]}}")]
    [InlineData("ToAppend", "'HttpService':{" + Target + ",'AuthorizationResponse':{'AllowedUpstreamHeadersToAppend':[{'Exact':'a'}]}}")]
    [InlineData("Value", "'HttpService':{" + Target + ",'AuthorizationRequest':{'HeadersToAdd':[{'Key':'k','Value':'%REQ(a)%'}]}}")]
    [InlineData("EnvoyExtensions[0]", Http, "", "'Protocol':'tcp',")]
    [InlineData("MutualTLSMode", Http, "", "'MutualTLSMode':'permissive',")]
    public void SurprisingSetting_GetsAWarning(string field, string config, string arguments = "", string fields = "") =>
        Assert.EndsWith(field, Assert.Single(SettingWarnings.Of(ConfigEntryReader.ReadNew(Json(config, arguments, fields)))).Field);

    private static byte[] Json(string config, string arguments, string fields = "") => Encoding.UTF8.GetBytes($$"""
        {'Kind':'service-defaults','Name':'api',{{fields}}
         'EnvoyExtensions':[{'Name':'builtin/ext-authz','Required':true,'Arguments':{ {{arguments}} 'Config':{ {{config}} } } }]}
        """.Replace('\'', '"'));
}
