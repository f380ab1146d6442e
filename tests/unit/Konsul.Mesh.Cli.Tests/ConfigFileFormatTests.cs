using System.Text;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>HCL and consul-k8s resources mean the same as the API's JSON, and errors name the line.</summary>
public sealed class ConfigFileFormatTests
{
    private const string Resource = "apiVersion: consul.hashicorp.com/v1alpha1\n";

    private const string Intentions = """
        {"Kind":"service-intentions","Name":"orders","Sources":[{"Name":"*","Action":"deny"},
         {"Name":"shop","Permissions":[{"Action":"allow","HTTP":{"Methods":["GET"],"Header":[{"Name":"x-tier","Exact":"2"}]}}]}]}
        """;

    [Theory]
    [InlineData("a.hcl", """
        Kind = "service-intentions"
        Name = "orders"
        Sources = [
          { Name = "*", Action = "deny" },
          { Name = "shop"
            Permissions = [{ Action = "allow" HTTP { Methods = ["GET"] Header = [{ Name = "x-tier" Exact = "2" }] } }] },
        ]
        """)]
    [InlineData("standard input", """
        /* Blocks, without a file name. */
        kind = "service-intentions"
        name = "orders"
        sources { name = "*" action = "deny" }
        sources { name = "shop" permissions { action = "allow" http = [{ methods = "GET" header { name = "x-tier" exact = 2 } }] } }
        """)]
    [InlineData("a.yaml", Resource + """
        kind: ServiceIntentions
        metadata: {name: to-orders, namespace: shop, labels: {team: a}}
        spec:
          destination: {name: orders}
          sources:
            - {name: "*", action: deny}
            - name: shop
              permissions: [{action: allow, http: {methods: [GET], header: [{name: x-tier, exact: 2}]}}]
        status: {conditions: []}
        """)]
    [InlineData("standard input", """
        {Kind: service-intentions, Name: orders, Sources: [{Name: "*", Action: deny},
         {Name: shop, Permissions: [{Action: allow, HTTP: {Methods: [GET], Header: [{Name: x-tier, Exact: "2"}]}}]}]}
        """)]
    [InlineData("/dev/fd/63", """
        {'Kind': service-intentions, Name: orders, Sources: [{Name: "*", Action: deny},
         {Name: shop, Permissions: [{Action: allow, HTTP: {Methods: [GET], Header: [{Name: x-tier, Exact: "2"}]}}]}]}
        """)]
    [InlineData("a.hcl", Intentions)]
    public void Read_Intentions_EqualTheJson(string name, string text) => AssertEntry(Intentions, name, text);

    [Theory]
    [InlineData(
        "Kind = \"service-resolver\" Name = \"a\" Subsets \"V_1\" { OnlyPassing = true } Subsets v2 {} connect_timeout = \"3s\"",
        """{"Kind":"service-resolver","Name":"a","Subsets":{"V_1":{"OnlyPassing":true},"v2":{}},"ConnectTimeout":"3s"}""")]
    [InlineData(
        "Kind = \"proxy-defaults\" Name = \"global\" Config {\n  note = <<-END\n  {\n    \"a\": 1\n  }\n  END\n  more { b = [1] } }",
        """{"Kind":"proxy-defaults","Name":"global","Config":{"note":"{\n  \"a\": 1\n}\n","more":{"b":[1]}}}""")]
    [InlineData(
        """Kind = "service-splitter" Name = "a" Splits { Weight = "100" } Meta { City = "K\u00f6ln" Raw = "${f("x")}" }""",
        """{"Kind":"service-splitter","Name":"a","Splits":[{"Weight":100}],"Meta":{"City":"Köln","Raw":"${f(\"x\")}"}}""")]
    public void Read_Hcl_EqualsTheJson(string hcl, string json) => AssertEntry(json, "a.hcl", hcl);

    [Theory]
    [InlineData("ServiceDefaults", "service-defaults", "a", """ "protocol":"http" """)]
    [InlineData("ProxyDefaults", "proxy-defaults", "global", """ "config":{"protocol":"grpc"} """)]
    [InlineData("Mesh", "mesh", "mesh", """ "transparentProxy":{"meshDestinationsOnly":true} """)]
    [InlineData("ServiceResolver", "service-resolver", "a", """ "redirect":{"service":"b"} """)]
    [InlineData("ServiceRouter", "service-router", "a", """ "routes":[{"destination":{"service":"b","requestTimeout":"2s"}}] """)]
    [InlineData("ServiceSplitter", "service-splitter", "a", """ "splits":[{"weight":100}] """)]
    [InlineData("IngressGateway", "ingress-gateway", "a", """ "listeners":[{"port":81,"services":[{"name":"b"}]}] """)]
    [InlineData("TerminatingGateway", "terminating-gateway", "a", """ "services":[{"name":"b"}] """)]
    [InlineData("ExportedServices", "exported-services", "default", """ "services":[{"name":"b","consumers":[{"peer":"c"}]}] """)]
    [InlineData("JWTProvider", "jwt-provider", "a", """ "audiences":["a"],"jsonWebKeySet":{"remote":{"uri":"https://id.example/keys"}} """)]
    [InlineData("RateLimit", "rate-limit", "a", """ "limits":[{"name":"all","limit":5,"window":"1s"}] """)]
    public void Read_Resource_EqualsItsEntry(string resourceKind, string kind, string name, string spec) => AssertEntry(
        $$"""{"Kind":"{{kind}}","Name":"{{name}}",{{spec}}}""",
        "a.yml",
        $"{Resource}kind: {resourceKind}\nmetadata:\n  name: {name}\nspec: {{{spec}}}\n");

    [Fact]
    public void Read_UnquotedYamlInStringFields_KeepsItsSpelling() => AssertEntry(
        """{"Kind":"mesh","ValidateClusters":true,"Meta":{"a":"True","b":"1.10"}}""",
        "a.yaml",
        "Kind: mesh\nValidateClusters: True\nMeta: {a: True, b: 1.10}");

    [Fact]
    public void Read_ListsDocumentsAndAnchors_YieldEveryEntry()
    {
        var skipped = new List<string>();
        var entries = Read("a.yaml", """
            apiVersion: apps/v1
            kind: Deployment
            ---
            apiVersion: v1
            kind: List
            items:
              - &a {apiVersion: consul.hashicorp.com/v1alpha1, kind: ServiceDefaults, metadata: {name: a}, spec: {protocol: http}}
              - {<<: *a, metadata: {name: b}}
            ---
            - {Kind: service-defaults, Name: c, Protocol: grpc}
            ---
            """, skipped.Add);

        Assert.Equal(["a http", "b http", "c grpc"], entries.Cast<ServiceDefaults>().Select(e => $"{e.Name} {e.Protocol}"));
        Assert.Equal(["a.yaml:1: Deployment is not a Consul resource"], skipped);
    }

    [Theory]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-16", "\r\n")]
    [InlineData("utf-16BE", "\r")]
    public void Read_ByteOrderMarkAndLineEndings_AreAccepted(string charset, string newline)
    {
        var encoding = Encoding.GetEncoding(charset);
        foreach (var text in (string[])["# a\nKind = \"mesh\"\n", "# a\nKind: mesh\n", "{\n\"Kind\": \"mesh\"}"])
        {
            using var file = new MemoryStream([.. encoding.Preamble, .. encoding.GetBytes(text.ReplaceLineEndings(newline))]);
            Assert.IsType<MeshConfig>(Assert.Single(ConfigFileReader.Read(file, "entry")).Read());
        }
    }

    [Theory]
    [InlineData("a.yaml", "Kind: mesh\nMeta:\n  a: b\n\n\tc: d\n", "5: invalid YAML: a tab is used for indentation")]
    [InlineData("a.yaml", "Kind: mesh\nMeta:\n\ta: b\n", "3: invalid YAML: a tab is used for indentation")]
    [InlineData("a.yaml", "Kind: mesh\n\tName: mesh\n", "2: invalid YAML: a tab is used for indentation")]
    [InlineData("a.json", "// note\n{\"Kind\": \"mesh\"}", "1: invalid JSON: comments are not allowed")]
    [InlineData("a.json", "{\n\"Kind\": \"mesh\"\n# note\n}", "3: invalid JSON: comments are not allowed")]
    [InlineData("a.json", "{\n\"Kind\": \"mesh\",\n}", "3: invalid JSON: The JSON object contains a trailing comma")]
    [InlineData("a.json", "{\"Kind\": \"mesh\",\n\"Kind\": \"mesh\"}", "2: field \"Kind\" is specified more than once")]
    [InlineData("a.hcl", "Kind = \"mesh\"\nMeta {\n a = \"b\"\n", "2: invalid HCL: unterminated block")]
    [InlineData("a.hcl", "Kind = \"mesh\"\nName = mesh\n", "2: invalid HCL: expected a value")]
    [InlineData("a.hcl", "Kind = \"mesh\"\nName = \"mesh\"\nName = \"mesh\"\n", "3: field \"Name\" is specified more than once")]
    [InlineData(
        "a.hcl", "kind = \"service-router\"\nname = \"a\"\nroutes {}\nroutes {\n mtach {}\n}", "5: unknown field \"Routes[1].mtach\"")]
    [InlineData("a.hcl", "Kind = \"proxy-defaults\"\nEnvoyExtensions { Name = \"builtin/lua\" Required = true }", "2: ")]
    [InlineData("a.json", "\n\"Kind\": \"mesh\"}", "2: invalid JSON")]
    [InlineData("a.hcl", "\nservice { name = \"a\" }", "1: not a config entry: Kind is missing")]
    [InlineData("a.yaml", Resource + "kind: PeeringDialer\n", "2: resource kind PeeringDialer is not supported")]
    [InlineData("a.yaml", "apiVersion: v1\nkind: ServiceIntentions\n", "1: apiVersion must be consul.hashicorp.com/v1alpha1")]
    [InlineData("a.yaml", Resource + "kind: Mesh\nmetadata:\n  name: mesh\n  spec: {}\n", "5: unknown field \"metadata.spec\"")]
    [InlineData("a.yaml", Resource + "kind: Mesh\nmetadata: {name: mesh}\nspec:\ntls: {}\n", "5: unknown field \"tls\"")]
    [InlineData("a.yaml", Resource + "kind: Mesh\nmetadata: {name: mesh}\nspec:\n  tsl: {}\n", "5: unknown field \"tsl\"")]
    [InlineData("a.yaml", Resource + "kind: ServiceIntentions\nspec:\n  destination: {}\n", "4: spec.destination.name is required")]
    public void Read_Invalid_NamesLineAndFormat(string name, string text, string message) =>
        Assert.StartsWith($"{name}:{message}", Assert.Throws<CliException>(() => Read(name, text)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("a.yaml", "a: ", "[")]
    [InlineData("a.yaml", "", "- ")]
    [InlineData("a.yaml", "", "{a: ")]
    [InlineData("a.json", "", "[")]
    [InlineData("a.hcl", "a = ", "[")]
    [InlineData("a.hcl", "", "a {")]
    [InlineData("a.hcl", "a ", "\"label\" ")]
    public void Read_DeepNesting_IsRejected(string name, string start, string level) => Assert.EndsWith(
        "more than 32 levels of nesting",
        Assert.Throws<CliException>(() => Read(name, start + string.Concat(Enumerable.Repeat(level, 100_000)))).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData(1, "more than 32 levels of nesting")]
    [InlineData(9, "aliases expand to over 1 MiB")]
    public void Read_AliasChain_IsRejected(int width, string message)
    {
        var levels = Enumerable.Range(1, 50).Select(i => $"a{i}: &a{i} [{string.Join(", ", Enumerable.Repeat($"*a{i - 1}", width))}]\n");

        var error = Assert.Throws<CliException>(() => Read("a.yaml", "a0: &a0 x\n" + string.Concat(levels)));

        Assert.EndsWith(message, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a.json", "[")]
    [InlineData("a.hcl", "a = [")]
    public void Read_TooManyValues_IsRejected(string name, string start) => Assert.EndsWith(
        "more than 500000 values",
        Assert.Throws<CliException>(() => Read(name, start + string.Concat(Enumerable.Repeat("1,", 501_000)))).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("Kind: service-intentions\nName: a\nSources:\n- Name: b\n  Permissions:\n  - HTTP:\n      Methods:\n", "7: .*Methods must")]
    [InlineData("Kind: ingress-gateway\nName: a\nListeners:\n- Port: 80\n  Services:\n  - Name: b\n    Edge:\n", "7: .*Edge is empty")]
    public void Read_RestrictionWithoutAValue_IsRejected(string text, string message) =>
        Assert.Matches(message, Assert.Throws<CliException>(() => Read("a.yaml", text)).Message);

    [Fact]
    public void Read_OversizedFile_IsRejected()
    {
        using var file = new MemoryStream(new byte[(16 << 20) + 1]);

        Assert.Equal("a.hcl is larger than 16 MiB", Assert.Throws<CliException>(() => ConfigFileReader.Read(file, "a.hcl")).Message);
    }

    [Fact]
    public async Task Apply_Directory_WritesHclAndReportsSkippedFiles()
    {
        using var folder = new TestKit.TemporaryFolder();
        File.WriteAllText(folder.File("a.HCL"), "Kind = \"proxy-defaults\" MutualTLSMode = \"permissive\"");
        File.WriteAllText(folder.File("b.hcl"), "Kind = \"mesh\" AllowEnablingPermissiveMutualTLS = true");
        File.WriteAllText(folder.File("c.hcl.bak"), "");
        File.WriteAllText(folder.File("d.yaml"), "# later\n");
        await using var server = new FakeServer();
        await server.InitializeAsync();
        server.On("PUT /v1/config?cas=0", "true");
        foreach (var kind in ConfigEntryReader.Kinds)
            server.On($"GET /v1/config/{kind}?ns=*", "[]");

        var run = await CliRun.OfAsync(["--address", server.Address, "config", "apply", folder.Path]);

        Assert.Equal(
            $"""
            konsulctl: skipping {folder.File("c.hcl.bak")}: not a .hcl, .json, .yaml or .yml file
            konsulctl: skipping {folder.File("d.yaml")}: it has no config entries
            {ConfigSetVerbTests.NoRouteWarning}Changed 2 of 2 entries.

            """,
            run.Error);
        Assert.Contains("proxy-defaults", server.LastBody, StringComparison.Ordinal);
    }

    private static void AssertEntry(string json, string name, string text) => Assert.Equal(
        Encoding.UTF8.GetString(ConfigEntryWriter.ToBytes(ConfigEntryReader.Read(Encoding.UTF8.GetBytes(json)))),
        Encoding.UTF8.GetString(ConfigEntryWriter.ToBytes(Assert.Single(Read(name, text)))));

    private static List<ConfigEntry> Read(string name, string text, Action<string>? skipped = null)
    {
        using var file = new MemoryStream(Encoding.UTF8.GetBytes(text));
        return [.. ConfigFileReader.Read(file, name, skipped).Select(document => document.Read())];
    }
}
