using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.ConsulAgent;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.ConsulAgent;

/// <summary>Every setting of Consul's agent is honored, listed as ignored, or rejected by name.</summary>
public sealed class AgentSafetyTests
{
    private const string Https = """ports { http = -1 https = 8501 } cert_file = "c.pem" key_file = "k.pem" ca_file = "ca.pem" """;

    [Theory]
    [InlineData(
        "acl {\n enabled = true default_polcy = \"deny\" }",
        "-hcl: line 2: invalid config key acl.default_polcy; did you mean default_policy?")]
    [InlineData("""acl { Enabled = true }""", "invalid config key acl.Enabled; did you mean enabled?")]
    [InlineData("""acl.enabled = true""", "invalid config key acl.enabled; write nested keys as blocks")]
    [InlineData("""acl { enabled = true } default_policy = "deny" """, "did you mean acl.default_policy?")]
    [InlineData("""acl { enabled = true tokens { initial_managment = "a" } }""", "invalid config key acl.tokens.initial_managment")]
    [InlineData("""acl = [{ enabled = true }, { default_polcy = "deny" }]""", "invalid config key acl.default_polcy")]
    [InlineData("""acl { enabled = true default_policy = "" }""", "acl.default_policy must be allow or deny")]
    [InlineData("""{"acl": {"enabled": true, "default_policy": null}}""", "acl.default_policy is null")]
    [InlineData("""acl_default_policy = "deny" """, "acl_default_policy) is deny, but ACLs are off")]
    [InlineData("""acl { default_policy = "deny" }""", "is deny, but ACLs are off")]
    [InlineData("""addresses { htp = "127.0.0.1" }""", "invalid config key addresses.htp; did you mean http?")]
    [InlineData("""http_config { block_endpoint = ["/v1/kv"] }""", "invalid config key http_config.block_endpoint")]
    [InlineData("""limits { request_limits { mod = "enforcing" } }""", "invalid config key limits.request_limits.mod")]
    [InlineData("""limits { kv_max_value_size = 1024 }""", "limits.kv_max_value_size is not supported")]
    [InlineData("""connect { ca_provider = "aws-pca" }""", "connect.ca_provider is not supported")]
    [InlineData("""connect { ca_provider = "vault" }""", "the vault provider requires connect.ca_config.address")]
    [InlineData("""connect { ca_config { PrivateKey = "a" } }""", "connect.ca_config.private_key is not supported")]
    [InlineData("""watches = [{ type = "key" key = "a" }]""", "watches is not supported: run konsulctl watch")]
    [InlineData("""audit { enabled = true }""", "audit.enabled is not supported")]
    [InlineData("""serf_lan_allowed_cidrs = ["10.0.0.0/8"]""", "serf_lan_allowed_cidrs is not supported")]
    [InlineData("""unix_sockets { group = "5" }""", "unix_sockets.group is not supported")]
    [InlineData("""tls { grpc { verify_incoming = true } }""", "tls.grpc.verify_incoming is not supported")]
    [InlineData("""tls { https { verify_incomming = true } }""", "did you mean verify_incoming?")]
    [InlineData("""tls_cipher_suites = "A" """, "tls_cipher_suites is not supported")]
    [InlineData("""ports { https = 8501 } verify_incoming = true""", "verify_incoming requires ca_file or ca_path")]
    [InlineData("""ports { http = -1 }""", "cannot be disabled unless ports.https is set")]
    [InlineData(Https + """verify_incoming = true client_addr = "0.0.0.0" """, "verify_incoming would not protect the API")]
    [InlineData("""config_entries { bootstap = [] }""", "did you mean bootstrap?")]
    [InlineData("config_entries { bootstrap {\n kind = \"mesh\"\n tsl {} } }", "line 3: config_entries.bootstrap: unknown field \"tsl\"")]
    [InlineData("""config_entries { bootstrap = [{ kind = "mesh" }, { kind = "mesh" }] }""", "mesh/mesh is defined more than once")]
    public void Read_SettingThatWouldBeLost_IsRejectedByName(string hcl, string message) => AssertRejected(message, "-hcl", hcl);

    [Theory]
    [InlineData(
        """acl_datacenter = "dc1" acl_default_policy = "deny" acl_master_token = "root" acl_enable_key_list_policy = true""",
        "--acl-enabled --acl-default-policy=deny --initial-management-token=root --default-intention-policy=deny --acl-key-list-policy")]
    [InlineData("limits { kv_max_value_size = 2097152 }", "--kv-max-value-size=2097152")]
    [InlineData("""acl { enabled = true } acl_default_policy = "deny" """, "--acl-enabled --acl-default-policy=deny")]
    [InlineData(
        """connect { ca_provider = "consul" ca_config { LeafCertTTL = "1h" root_cert_ttl = "99h" CSRMaxPerSecond = 7 } }""",
        "--leaf-ttl=1h --ca-root-ttl=99h --csr-max-per-second=7")]
    [InlineData(
        """
        connect { ca_provider = "vault" ca_config {
          Address = "https://v:8200" RootPKIPath = "root" IntermediatePKIPath = "unused" intermediate_cert_ttl = "48h" CAFile = "ca.pem"
          TLSSkipVerify = "true" auth_method = [{ Type = "kubernetes" mount_path = "k8s" params { role = "ca" } }] } }
        """,
        "--ca-vault-addr=https://v:8200 --ca-vault-pki-path=root --ca-vault-ttl=48h --ca-vault-ca-cert=ca.pem --ca-vault-tls-skip-verify "
        + """--ca-vault-auth-method=kubernetes --ca-vault-auth-mount=k8s --ca-vault-auth-params={"role":"ca"}""")]
    [InlineData("""tls_min_version = "tls13" """, "--tls-min-version=TLSv1_3")]
    [InlineData("""dns_config { enable_additional_node_meta_txt = false }""", "--dns-node-meta-txt=false")]
    [InlineData(
        Https + "verify_incoming = true",
        "--https-only --https-addr=127.0.0.1:8501 --tls-cert-file=c.pem --tls-key-file=k.pem --tls-ca-file=ca.pem --tls-verify-incoming")]
    [InlineData(
        Https + """tls { https { cert_file = "own.pem" tls_min_version = "TLSv1_3" } } auto_encrypt { dns_san = ["a.example"] }""",
        "--tls-cert-file=own.pem --tls-min-version=TLSv1_3 --tls-san=a.example")]
    public void Read_Protection_BecomesServerOptions(string hcl, string expected)
    {
        var options = Read("-hcl", hcl).Options;

        Assert.Superset(expected.Split(' ').ToHashSet(), options.ToHashSet());
        var environment = new ProcessEnvironment(
            [.. options, "--data-dir=unused"], new Dictionary<string, string>(), Stream.Null, Stream.Null);
        Assert.Equal("dc1", ServerSettings.From(ServerOptions.Schema.Parse(environment).Values!).Datacenter);
    }

    [Fact]
    public void Read_Flags_AreHonored() => Assert.Superset(
        new HashSet<string> { "--join-token=0123456789abcdef", "--allow-write-http-from=10.0.0.0/8", "--enable-script-checks" },
        Read("-join-token", "0123456789abcdef", "-allow-write-http-from=10.0.0.0/8", "-enable-script-checks", "true").Options.ToHashSet());

    [Fact]
    public void Read_HarmlessAndDisabledSettings_ChangeNothing()
    {
        var start = Read("-hcl", """
            verify_incoming = false verify_outgoing = false watches = [] translate_wan_addrs = false partition = "default"
            acl { enabled = false default_policy = "deny" down_policy = "extend-cache" tokens { default = "" } }
            ports { sidecar_min_port = 21000 } telemetry { disable_hostname = true } addresses { https = "127.0.0.1" }
            """);

        Assert.Equal(Read().Options, start.Options);
        Assert.Equal(
            ["acl.default_policy", "acl.down_policy", "telemetry", "tls.defaults.verify_incoming", "tls.defaults.verify_outgoing"],
            start.Ignored.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("""{"acl": null}""")]
    [InlineData("""{"acl": [{"tokens": {"agent": "a"}}]}""")]
    public void Read_LaterFile_DoesNotEraseTheAclBlock(string json)
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.File("a.hcl"), """acl { enabled = true default_policy = "allow" }""");
        File.WriteAllText(folder.File("b.json"), """{"acl_default_policy": "deny"}""");
        File.WriteAllText(folder.File("c.json"), json);
        File.WriteAllText(folder.File("d.yaml"), "");

        var start = Read("-config-dir", folder.Path);

        Assert.Superset(new HashSet<string> { "--acl-enabled", "--acl-default-policy=deny" }, start.Options.ToHashSet());
        Assert.Equal([folder.File("d.yaml")], start.Skipped);
    }

    [Fact]
    public void Read_ExtensionsInCapitals_AreRead()
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.File("one.JSON"), """{"acl_default_policy": "deny"}""");
        File.WriteAllText(folder.File("two.Hcl"), "acl { enabled = true }");

        var start = Read("-config-dir", folder.Path);

        Assert.Superset(new HashSet<string> { "--acl-enabled", "--acl-default-policy=deny" }, start.Options.ToHashSet());
    }

    [Fact]
    public void Read_BootstrapEntriesInASecondary_AreLeftToThePrimary()
    {
        var start = Read("-hcl", """primary_datacenter = "b" config_entries { bootstrap { kind = "mesh" } }""");

        Assert.Empty(start.Declared.Initial.Entries);
        Assert.Equal(["config_entries.bootstrap"], start.Ignored);
    }

    [Fact]
    public void Read_DuplicateJsonKey_IsRejected() =>
        AssertRejected("line 2: field \"acl\" is specified more than once", "-hcl", "{\"acl\": {\"enabled\": true},\n\"acl\": {}}");

    [Theory]
    [InlineData("a.json", "", "[", "more than 32 levels of nesting")]
    [InlineData("a.hcl", "", "a {", "more than 32 levels of nesting")]
    [InlineData("a.hcl", "a ", "\"b\" ", "more than 32 levels of nesting")]
    [InlineData("a.hcl", "", "# a comment\n", "larger than 1048576 bytes")]
    public void Read_FileBeyondALimit_IsRejected(string name, string start, string repeated, string message)
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.File(name), start + string.Concat(Enumerable.Repeat(repeated, 100_000)));

        AssertRejected(message, "-config-file", folder.File(name));
    }

    [Fact]
    public void Read_OverlongAddressTemplate_IsRejected() => AssertRejected("longer than 1024", "-bind", new string('{', 1025));

    private static AgentStart Read(params string[] arguments) => AgentStart.Read(["-dev", .. arguments])!;

    private static void AssertRejected(string message, params string[] arguments) =>
        Assert.Contains(message, Assert.Throws<StartupException>(() => Read(arguments)).Message, StringComparison.Ordinal);
}
