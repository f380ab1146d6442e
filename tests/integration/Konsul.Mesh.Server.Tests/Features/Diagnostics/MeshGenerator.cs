namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>Seeded config entries and requests for a <see cref="LiveMesh"/>, from a vocabulary so small that they often match.</summary>
internal sealed class MeshGenerator(int seed)
{
    private readonly Random _random = new(seed);

    public MeshCall Call() => new(
        Pick("web", "edge"), Pick("GET", "GET", "POST"),
        Pick(
            Pick("/", "/a", "/a/1", "/a/1?v=2", "/b", "/b/1?v=2"),
            Pick("/A/1", "/ab", "/a;id=1", "/b/../a/1", "/%61/1", "//a", "/a//1", "/a%2F1", "/b/x%2F..%2F..%2Fa", "/b/..;/a", "/a..")),
        $"Host:{Pick("site.test", "site.test", "site.test:9443", "SITE.test:80", "www.site.test")}"
        + Pick("", "", " x-role:ops", " X-Role:dev", " x-role:dev,ops", " x_role:ops"),
        Pick("", "ops", "ops", "dev"));

    public string[] Entries(LiveMesh mesh) =>
    [
        mesh.Provider(forward: _random.Next(2) == 0), Normalization(),
        Entry("service-resolver", "gone",
            Pick("'ConnectTimeout':'5s'", "'Failover':{'*':{'Service':'alt'}}", "'Redirect':{'Service':'ext'}")),
        Entry("service-resolver", "alt", $"'Subsets':{{'some':{{'Filter':'Service.Port {Pick("==", "!=")} 1'}}}}"),
        Entry("service-splitter", "api", $"'Splits':[{Pick("{'Weight':100}", $"{{'Weight':50}},{{'Weight':50,{Other()}{Edits()}}}")}]"),
        Entry("service-router", "api", $"'Routes':[{Several(Route)}]"),
        mesh.Ingress(
            $"{{'Name':'api','Hosts':['site.test'{Pick("", ",'*.site.test'")}]{Jwt()}{Edits()}}},"
            + $"{{'Name':'alt','Hosts':['{Pick("site.test:9443", "www.site.test", "alt.test")}']}}"),
        .. LiveMesh.Destinations.Select(Intentions),
        .. LiveMesh.Destinations.Append("edge").Select(service => Entry("rate-limit", service, $"'Limits':[{Limit(1)},{Limit(2)}]")),
    ];

    public string Intentions(string destination) =>
        Entry("service-intentions", destination, $"'Sources':[{Source("web")},{Source(Pick("edge", "edge", "*", "job"))}]{Jwt()}");

    /// <summary>Forwards every request to one service.</summary>
    public string ForwardingRouter() => Entry("service-router", "api", $"'Routes':[{Several(() => Forward(Service("alt", "ext")))}]");

    public string Normalization() => Entry("mesh", "mesh", "'HTTP':{'Incoming':{'RequestNormalization':{" + string.Join(
        ',',
        $"'InsecureDisablePathNormalization':{Pick("false", "false", "false", "true")}",
        $"'MergeSlashes':{Pick("false", "true")}",
        $"'PathWithEscapedSlashesAction':'{Pick("KEEP_UNCHANGED", "REJECT_REQUEST", "UNESCAPE_AND_FORWARD", "UNESCAPE_AND_REDIRECT")}'",
        $"'HeadersWithUnderscoresAction':'{Pick("ALLOW", "REJECT_REQUEST", "DROP_HEADER")}'") + "}}}");

    private static string Entry(string kind, string name, string fields) => $"{{'Kind':'{kind}','Name':'{name}',{fields}}}";

    private string Route() => _random.Next(4) > 0 ? Forward(Pick(Service("api"), Other(), Other())) : $"{{'Match':{{'HTTP':{{{Match()}}}}},"
        + Pick("'Response':{'StatusCode':418}}", "'Redirect':{'Path':'/new'}}", "'Fault':{'AbortPercent':100,'AbortStatus':418}}");

    private string Forward(string destination)
    {
        var (match, rewrite) = _random.Next(3) == 0
            ? ($"'PathPrefix':'{Pick("/a", "/b")}'", $",'PrefixRewrite':'{Pick("/", "/a", "/b/")}'")
            : (Pick(Match(), Match(), "'QueryParam':[{'Name':'v','Exact':'2'}]"), "");
        return $"{{'Match':{{'HTTP':{{{match}}}}},'Destination':{{{destination}{rewrite}{Edits()}}}}}";
    }

    private string Other() => Pick(Service("alt"), Service("ext"), Service("gone"), "'Service':'alt','ServiceSubset':'some'");

    private string Service(params string[] names) => $"'Service':'{Pick(names)}'";

    private string Source(string name) => $"{{'Name':'{name}'," + (_random.Next(3) == 0
        ? $"'Action':'{Pick("allow", "allow", "allow", "deny")}'}}"
        : $"'Permissions':[{Several(Permission)}{Pick("", ",{'Action':'allow','HTTP':{'PathPrefix':'/'}}")}]}}");

    private string Permission() => $"{{'Action':'{Pick("allow", "allow", "deny")}','HTTP':{{{Match()}}}{Jwt()}}}";

    /// <summary>One that applies admits a single request.</summary>
    private string Limit(int number) => $"{{'Name':'limit-{seed}-{number}','Limit':1,'Window':'1h','Mode':'local',"
        + Pick($"'Match':{{{Match()}}}}}", "'Unit':'connections'}", "'OnLimit':'log-only'}");

    private string Match() => Pick(
        Pick("'PathPrefix':'/a'", "'PathPrefix':'/a/'", "'PathExact':'/a/1'", "'PathPrefix':'/b'", "'PathRegex':'/ab?'",
            "'Methods':['POST']"),
        $"'Header':[{{{Header()}{Pick("", "", ",'Invert':true")}}}]");

    private string Header() => Pick(
        "'Name':'x-role','Exact':'ops'", "'Name':'x-role','Present':true", "'Name':'x-forwarded-proto','Exact':'http'",
        "'Name':'host','Prefix':'www.'", "'Name':':authority','Exact':'site.test'", "'Name':':method','Exact':'POST'",
        "'Name':':path','Suffix':'?v=2'", "'Name':':path','Prefix':'/a'", "'Name':':scheme','Exact':'http'");

    private string Edits() => _random.Next(2) == 0 ? "" : ",'RequestHeaders':" + Pick(
        "{'Set':{'x-role':'ops'}}", "{'Add':{'x-role':'ops'}}", "{'Set':{'x_role':'ops'}}", "{'Set':{'Host':'www.site.test'}}",
        "{'Remove':['x-role']}", "{'Remove':['authorization']}");

    private string Jwt() => _random.Next(4) > 0
        ? ""
        : $",'JWT':{{'Providers':[{{'Name':'idp'{Pick("", ",'VerifyClaims':[{'Path':['role'],'Value':'ops'}]")}}}]}}";

    private string Several(Func<string> item) => string.Join(',', Enumerable.Range(0, _random.Next(1, 4)).Select(_ => item()));

    private string Pick(params string[] items) => items[_random.Next(items.Length)];
}
