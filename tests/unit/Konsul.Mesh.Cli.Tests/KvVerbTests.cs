using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>Requests and errors of the KV and session commands.</summary>
public sealed class KvVerbTests : IAsyncLifetime
{
    private readonly FakeServer _server = new();

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("kv set k v --ttl 30s", "PUT /v1/kv/k?ttl=30s")]
    [InlineData("kv put k v --acquire s/1", "PUT /v1/kv/k?acquire=s%2F1")]
    [InlineData("kv put k v --release s --flags 3", "PUT /v1/kv/k?flags=3&release=s")]
    [InlineData("session list --node n/1", "GET /v1/session/node/n%2F1")]
    [InlineData("session destroy a/b", "PUT /v1/session/destroy/a%2Fb")]
    [InlineData("kv get k --version 7", "GET /v1/kv/k?version=7")]
    [InlineData("kv get k --resolve", "GET /v1/kv/k?resolve")]
    [InlineData("kv get k --version 7 --resolve", "GET /v1/kv/k?version=7&resolve")]
    [InlineData("kv get k --datacenter eu-central", "GET /v1/kv/k?dc=eu-central")]
    [InlineData("kv get k --version 7 --datacenter eu", "GET /v1/kv/k?version=7&dc=eu")]
    [InlineData("kv get k --datacenter local", "GET /v1/kv/k")]
    [InlineData("service heartbeat api/1", "PUT /v1/agent/check/pass/service%3Aapi%2F1")]
    public async Task Verb_Options_AreSentEscaped(string commandLine, string request)
    {
        await RunAsync(commandLine);

        Assert.Equal([request], _server.Requests);
    }

    [Theory]
    [InlineData("""["app/", "apple/"]""")]
    [InlineData("""["apple/"]""")]
    public async Task Delete_FolderNameThatAlsoStartsOtherKeys_DeletesNothing(string keys)
    {
        _server.On("GET /v1/kv/app?keys&separator=/", keys);

        var run = await RunAsync("kv delete app --recurse");

        Assert.Equal(64, run.Code);
        Assert.Contains("\"apple/\"", run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(_server.Requests, request => request.StartsWith("DELETE", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Delete_FolderNameThatStartsNoOtherKey_DeletesTheKeyAndTheFolder()
    {
        _server.On("GET /v1/kv/app?keys&separator=/", """["app", "app/"]""");
        _server.On("DELETE /v1/kv/app?recurse", "true");

        Assert.Equal(0, (await RunAsync("kv delete app --recurse")).Code);
    }

    [Theory]
    [InlineData("kv delete tmp-* --recurse", "DELETE /v1/kv/tmp-?recurse")]
    [InlineData("kv purge tmp-* --recurse", "POST /v1/kv/tmp-?purge&recurse")]
    [InlineData("kv delete tmp-*", "DELETE /v1/kv/tmp-%2A")]
    public async Task Recurse_PrefixWithAStar_CoversEveryKeyThatStartsSo(string commandLine, string request)
    {
        await RunAsync(commandLine);

        Assert.Equal([request], _server.Requests);
    }

    [Theory]
    [InlineData("kv purge app --recurse")]
    [InlineData("kv purge * --recurse")]
    [InlineData("kv delete * --recurse")]
    public async Task Recurse_UnclearOrEmptyPrefix_SendsNothing(string commandLine)
    {
        Assert.Equal(64, (await RunAsync(commandLine)).Code);
        Assert.Empty(_server.Requests);
    }

    [Fact]
    public async Task Kv_Global_AsksThePrimaryDatacenter()
    {
        _server.On("GET /v1/agent/self", """{"Config":{"Datacenter":"eu","PrimaryDatacenter":"us"}}""");

        await RunAsync("kv set k v --global");

        Assert.Equal(["GET /v1/agent/self", "PUT /v1/kv/k?dc=us&global"], _server.Requests);
    }

    [Theory]
    [InlineData("db/password", "hunter2", true)]
    [InlineData("db/password", "vault:secret/db#password", false)]
    [InlineData("db/password_file", "/run/secrets/db", false)]
    [InlineData("config/api/db_url", "postgres://app:hunter2@db/app", true)]
    [InlineData("config/api/db_url", "postgres://db/app", false)]
    [InlineData("tls/web", "-----BEGIN EC PRIVATE KEY-----", true)]
    [InlineData("aws", "AKIAIOSFODNN7EXAMPLE", true)]
    [InlineData("config/db/password", "secret://teams/a:b#ops@example", false)]
    [InlineData("config/aws", "secret://aws/AKIA0000000000000000#key", false)]
    [InlineData("feature_flags/new_ui", "true", false)]
    public async Task KvSet_ValueThatLooksLikeASecret_IsStoredWithAWarning(string key, string value, bool warns)
    {
        _server.On($"PUT /v1/kv/{key}", "true");

        var run = await CliRun.OfAsync(["kv", "set", key, "--address", _server.Address, "--", value]);

        Assert.Equal((0, ""), (run.Code, run.Out));
        Assert.Equal(warns, run.Error.Contains("looks like a secret", StringComparison.Ordinal));
    }

    [Fact]
    public async Task SessionCreate_Options_AreSentAndTheIdIsPrinted()
    {
        _server.On("PUT /v1/session/create", """{"ID":"s1"}""");

        var run = await RunAsync("session create --name job --ttl 15s --lock-delay 1s --behavior delete --node n1 --check a --check b");

        Assert.Equal((0, "s1\n"), (run.Code, run.Out));
        Assert.True(JsonNode.DeepEquals(
            JsonNode.Parse("""{"Name":"job","Node":"n1","TTL":"15s","LockDelay":"1s","Behavior":"delete","NodeChecks":["a","b"]}"""), JsonNode.Parse(_server.LastBody)));
    }

    [Theory]
    [InlineData("kv versions k", 1, "no versions found for key \"k\"")]
    [InlineData("kv rollback k 3", 1, "version 3 of key \"k\" not found")]
    [InlineData("kv rollback k zero", 64, "the version must be a positive integer, got \"zero\"")]
    [InlineData("session renew s1", 1, "session \"s1\" not found")]
    [InlineData("kv import /nowhere/at/all", 65, "cannot read /nowhere/at/all")]
    [InlineData("kv get k --namespace te*am", 64, "the namespace may contain only letters, digits, '-', '_' and '.', got \"te*am\"")]
    [InlineData("kv set k v --global --datacenter eu", 64, "--global cannot be combined with --datacenter")]
    [InlineData("kv get k --ca-cert /nowhere", 65, "cannot use /nowhere: ")]
    [InlineData("kv get k --client-cert /nowhere", 64, "--client-cert and --client-key must be specified together")]
    [InlineData("service heartbeat api", 1, "service instance \"api\" not found, or it has no TTL check")]
    [InlineData("dns a a$b", 64, "\"a$b\" is not a valid DNS name")]
    [InlineData("lock p --lock-delay 0s", 64, "--lock-delay must be positive and at most 24h, got \"0s\"")]
    [InlineData("lock p --ttl soon", 64, "--ttl must be a duration such as 500ms, 10s or 2m, got \"soon\"")]
    public async Task Verb_CannotBeDone_SaysWhy(string commandLine, int code, string sentence)
    {
        var run = await RunAsync(commandLine);

        Assert.Equal((code, ""), (run.Code, run.Out));
        Assert.StartsWith($"konsulctl: {sentence}", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Watch_Key_PrintsItsValueAlone()
    {
        _server.On("GET /v1/kv/a/b?index=0&wait=5000ms", """[{"Key":"a/b","Value":"b25l"}]""");

        Assert.Equal(new CliRun(0, "one\n", ""), await RunAsync("kv watch a/b --once"));
        Assert.Equal(new CliRun(1, "", "konsulctl: key \"none\" not found\n"), await RunAsync("kv watch none --once"));
    }

    [Theory]
    [InlineData("dns a api", "dig @127.0.0.1 -p 8600 api.service.konsul A\n")]
    [InlineData("dns srv api --server 10.0.0.1 --port 53", "dig @10.0.0.1 -p 53 _api._tcp.service.konsul SRV\n")]
    public async Task Dns_Service_PrintsTheQuery(string commandLine, string line) =>
        Assert.Equal(new CliRun(0, line, ""), await CliRun.OfAsync(commandLine.Split(' ')));

    [Fact]
    public async Task Cluster_Leader_IsPrintedAlone()
    {
        _server.On("GET /v1/status/leader", "\"127.0.0.1:8300\"");
        Assert.Equal(new CliRun(0, "127.0.0.1:8300\n", ""), await RunAsync("cluster leader"));
        _server.On("GET /v1/status/leader", "\"\"");
        Assert.Equal(new CliRun(1, "", "konsulctl: no cluster leader\n"), await RunAsync("raft leader"));
    }

    [Fact]
    public async Task Namespace_FlagBeatsVariables_AndGoesIntoTheHeader()
    {
        _server.On("GET /v1/kv/?keys", "[]");

        await CliRun.OfAsync(["kv", "list", "--address", _server.Address]);
        await CliRun.OfAsync(["kv", "list", "--address", _server.Address], new() { ["CONSUL_NAMESPACE"] = "consul", ["KONSUL_NAMESPACE"] = "konsul" });
        await CliRun.OfAsync(["kv", "list", "--address", _server.Address, "-n", "flag"], new() { ["KONSUL_NAMESPACE"] = "konsul" });

        Assert.Equal(["", "konsul", "flag"], _server.Namespaces);
    }

    [Fact]
    public async Task Import_ManyAndLarge_GoInTransactionsWithinTheServersLimits()
    {
        var entries = new JsonArray([.. Enumerable.Range(0, 100).Select(i => Entry($"k{i}", 10)), Entry("large", 280_000), Entry("huge", 520_000), Entry("last", 1)]);
        _server.On("PUT /v1/txn", """{"Results":[],"Errors":null}""").On("PUT /v1/kv/in/huge?flags=7", "true");

        var run = await CliRun.OfAsync(["kv", "import", "-", "--prefix", "in/", "--address", _server.Address], input: entries.ToJsonString());

        Assert.Equal((0, "Imported 103 keys.\n"), (run.Code, run.Error));
        Assert.Equal(["PUT /v1/kv/in/huge?flags=7", "PUT /v1/txn"], _server.Requests.Distinct());
        var sent = _server.Bodies.Where(b => b[0] == '[').Select(b => JsonNode.Parse(b)!.AsArray()).ToList();
        Assert.All(sent, batch => Assert.InRange(batch.Count, 1, 64));
        Assert.All(_server.Bodies, body => Assert.InRange(body.Length, 1, 512 * 1024 + 8192));
        Assert.Equal(102, sent.Sum(b => b.Count));
        Assert.Equal("in/k0", sent[0][0]!["KV"]!["Key"]!.GetValue<string>());
        Assert.Equal(7UL, sent[0][0]!["KV"]!["Flags"]!.GetValue<ulong>());
    }

    [Theory]
    [InlineData("{}", "the input must be a JSON array")]
    [InlineData("[", "the input is not valid JSON: line 1, byte 1")]
    [InlineData("""[{"key":"a","value":"%"}]""", "entry 1 of the input has a value that is not Base64")]
    [InlineData("""[{"key":"a","value":""},{"value":""}]""", "entry 2 of the input must have a key")]
    [InlineData("""[{"key":"a","flags":-1,"value":""}]""", "entry 1 of the input has flags that are not")]
    public async Task Import_BadInput_Exits65AndWritesNothing(string input, string sentence)
    {
        var run = await CliRun.OfAsync(["kv", "import", "-", "--address", _server.Address], input: input);

        Assert.Equal(65, run.Code);
        Assert.StartsWith($"konsulctl: {sentence}", run.Error, StringComparison.Ordinal);
        Assert.Empty(_server.Requests);
    }

    [Fact]
    public async Task Write_ToSomethingThatIsNoServer_Fails()
    {
        var run = await RunAsync("session destroy a");

        Assert.Equal(1, run.Code);
        Assert.Contains("check that --address points to the HTTP API", run.Error, StringComparison.Ordinal);
    }

    private static JsonNode Entry(string key, int bytes) => new JsonObject { ["key"] = key, ["flags"] = 7, ["value"] = Convert.ToBase64String(new byte[bytes]) };

    private Task<CliRun> RunAsync(string commandLine) => CliRun.OfAsync([.. commandLine.Split(' '), "--address", _server.Address]);
}
