using System.Text;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Ca;

namespace Konsul.Mesh.Server.Tests.Json;

public sealed class RequestJsonTests
{
    [Fact]
    public void Decode_FullRegistration_FillsEveryField()
    {
        var body = Service(
            """
            {"id":"w1","NAME":"web","tags":["a"],"Port":80,"enable_tag_override":true,"Weights":{"Passing":3},
             "TaggedAddresses":{"lan":{"Address":"10.0.0.1","Port":81}},"Meta":{"Key":"v"},"Check":{"http":"http://x/","interval":"10s","timeout":1000000000},
             "Connect":{"SidecarService":{"Proxy":{"Config":{"protocol":"http","x":[1,{"y":null}]},
               "Upstreams":[{"DestinationName":"api","LocalBindPort":9000,"Config":{"protocol":"grpc","connect_timeout_ms":100}}]},"Checks":[]}}}
            """);

        Assert.Equal(("w1", "web", 80, true), (body.Id, body.Name, body.Port, body.EnableTagOverride));
        Assert.Equal((3, 1), (body.Weights.Passing, body.Weights.Warning));
        Assert.Equal(new ServiceAddress("10.0.0.1", 81), body.TaggedAddresses["lan"]);
        Assert.Equal("v", body.Meta!["Key"]);
        var check = Assert.Single(body.Checks).Definition;
        Assert.Equal((TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(1)), (check.Interval, check.Timeout));
        var sidecar = body.Connect.SidecarService!;
        Assert.True(sidecar.HasChecks);
        var config = sidecar.Proxy!.Config!;
        Assert.Equal((ServiceProtocol.Http, """{"protocol":"http","x":[1,{"y":null}]}"""), (config.Protocol, config.Json));
        Assert.Equal(
            new Upstream { DestinationName = "api", LocalBindPort = 9000, Protocol = ServiceProtocol.Grpc, ConnectTimeoutMs = 100 },
            Assert.Single(sidecar.Proxy.UpstreamsIn("")));
    }

    [Theory]
    [InlineData("", "EOF")]
    [InlineData("   ", "invalid JSON at line 1, byte 3")]
    [InlineData("[]", "expected an object, got a list")]
    [InlineData("{", "invalid JSON at line 1, byte 1")]
    [InlineData("""{"Name":"a"} x""", "invalid JSON at line 1, byte 13")]
    [InlineData("""{"Nane":"a"}""", "unknown field \"Nane\"")]
    [InlineData("""{"Connect":{"SidecarService":{"Prt":1}}}""", "unknown field \"Connect.SidecarService.Prt\"")]
    [InlineData("""{"Name":1}""", "field \"Name\" must be a string, got the number 1")]
    [InlineData("""{"Port":"80"}""", "field \"Port\" must be an integer, got the string \"80\"")]
    [InlineData("""{"Port":80.5}""", "field \"Port\" must be an integer, got the number 80.5")]
    [InlineData("""{"Port":65536}""", "field \"Port\" must be a port between 0 and 65535, got 65536")]
    [InlineData("""{"Port":-1}""", "field \"Port\" must be a port between 0 and 65535, got -1")]
    [InlineData("""{"Tags":"a"}""", "field \"Tags\" must be a list, got the string \"a\"")]
    [InlineData("""{"Tags":["a",2]}""", "field \"Tags[1]\" must be a string, got the number 2")]
    [InlineData("""{"Meta":{"k":true}}""", "field \"Meta.k\" must be a string, got a boolean")]
    [InlineData("""{"Check":{"Interval":"ten"}}""", "field \"Check.Interval\": invalid duration \"ten\", expected a string such as \"10s\" or nanoseconds")]
    [InlineData("""{"Check":{"Status":"good"}}""", "field \"Check.Status\" must be passing, warning or critical, got \"good\"")]
    [InlineData("""{"Name":"a","name":"b"}""", "field \"Name\" is specified more than once")]
    [InlineData("""{"Kind":"robot"}""", "field \"Kind\": unknown kind \"robot\"")]
    [InlineData("""{"Proxy":{"Config":{"protocol":"smtp"}}}""", "field \"Proxy.Config.protocol\" must be tcp, http, http2 or grpc, got \"smtp\"")]
    [InlineData("""{"Name":null,"name":"b"}""", "field \"Name\" is specified more than once")]
    [InlineData("""{"SocketPath":"a","socket_path":"b"}""", "field \"SocketPath\" is specified more than once")]
    [InlineData("""{"Check":{"Args":[],"script_args":[]}}""", "field \"Check.ScriptArgs\" is specified more than once")]
    [InlineData("""{"Token":1,"token":2}""", "field \"Token\" is specified more than once")]
    [InlineData("""{"Na_me":"a"}""", "unknown field \"Na_me\"")]
    [InlineData("""{"Name":["a"]}""", "field \"Name\" must be a string, got a list")]
    [InlineData("""{"Tags":[null]}""", "field \"Tags[0]\" must be a string, got null")]
    [InlineData("""{"HasChecks":true}""", "unknown field \"HasChecks\"")]
    [InlineData("""{"Check":{"IsEmpty":true}}""", "unknown field \"Check.IsEmpty\"")]
    [InlineData("""{"Check":{"Definition":{"Namespace":"a"}}}""", "unknown field \"Check.Definition.Namespace\"")]
    [InlineData("""{"Proxy":{"TransparentProxy":{"Json":"{}"}}}""", "unknown field \"Proxy.TransparentProxy.Json\"")]
    [InlineData("""{"Port":-1,"Name":1}""", "field \"Port\" must be a port between 0 and 65535, got -1")]
    public void Decode_BadBody_NamesTheField(string json, string sentence) =>
        Assert.Equal(sentence, Assert.Throws<DecodeException>(() => Service(json)).Message);

    [Fact]
    public void Decode_UpstreamWithABadNamespace_NamesTheUpstream()
    {
        var error = Assert.Throws<DecodeException>(() => Service("""{"Proxy":{"Upstreams":[{},{"DestinationName":"a b/api"}]}}"""));

        Assert.StartsWith("field \"Proxy.Upstreams[1].DestinationNamespace\" ", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Decode_NullsAndRepeatedMapKeys_KeepTheDefaultAndTheLastValue()
    {
        var body = Service("""{"Name":null,"Weights":{"Passing":null,"Warning":2},"Meta":{"k":"1","K":"2","k":"3"}}""");

        Assert.Equal(("", 1, 2), (body.Name, body.Weights.Passing, body.Weights.Warning));
        Assert.Equal(["K=2", "k=3"], body.Meta!.Select(entry => $"{entry.Key}={entry.Value}"));
    }

    [Fact]
    public void Decode_CheckAfterChecks_ComesFirst()
    {
        var body = Service("""{"Checks":[{"CheckID":"second","ID":"unused"}],"Check":{"ID":"first"}}""");

        Assert.Equal(["first", "second"], body.Checks.Select(check => check.Id));
    }

    [Fact]
    public void Decode_OpaqueConfigWithAKeyNamedJson_IsStoredWhole() =>
        Assert.Equal("""{"Json":"x"}""", Service("""{"Proxy":{"Config":{ "Json": "x" }}}""").Proxy!.Config!.Json);

    [Theory]
    [InlineData("""{"Config":{"Token":1234}}""", "Config.Token")]
    [InlineData("""{"Config":{"PrivateKeyPassword":1234}}""", "Config.PrivateKeyPassword")]
    [InlineData("""{"Config":{"auth_method":{"Params":{"password":1234}}}}""", "Config.AuthMethod.Params.password")]
    public void Decode_SecretOfTheWrongType_IsNotQuoted(string json, string field)
    {
        var error = Assert.Throws<DecodeException>(() => CaConfigRequest.Shape.Decode(Encoding.UTF8.GetBytes(json)));

        Assert.Equal($"field \"{field}\" must be a string", error.Message);
    }

    [Fact]
    public void Decode_BodyThatGrowsWhenRewritten_KeepsEveryValue()
    {
        var checks = string.Join(',', Enumerable.Range(1, 2000).Select(i => $$"""{"TTL":{{i}}00}"""));

        var body = Service($$"""{"Checks":[{{checks}}]}""");

        Assert.Equal(Enumerable.Range(1, 2000), body.Checks.Select(check => (int)check.Definition.Ttl.Ticks));
    }

    [Fact]
    public void Decode_NestedTooDeep_IsRefused()
    {
        var json = """{"Proxy":{"Config":{"x":""" + new string('[', 100) + new string(']', 100) + "}}}";

        Assert.Throws<DecodeException>(() => Service(json));
    }

    [Fact]
    public void Decode_StringThatIsNotUtf8_IsRefused()
    {
        byte[] json = [.. "{\"Name\":\""u8, 0xFF, 0xFE, .. "\"}"u8];

        Assert.Throws<DecodeException>(() => ServiceRequest.Agent.Decode(json));
    }

    [Fact]
    public void Decode_LongHostileText_IsShortInTheMessage()
    {
        var message = Assert.Throws<DecodeException>(() => Service($$"""{"{{new string('x', 5000)}}\u0007":1}""")).Message;

        Assert.InRange(message.Length, 1, 120);
    }

    private static AgentServiceRequest Service(string json) => ServiceRequest.Agent.Decode(Encoding.UTF8.GetBytes(json));
}
