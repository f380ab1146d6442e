using static Konsul.Mesh.Server.Tests.Features.Rehearsal.TestPolicy;

namespace Konsul.Mesh.Server.Tests.Features.Rehearsal;

public sealed class PolicyComparisonTests
{
    private const string Admin = "{'Action':'deny','HTTP':{'PathPrefix':'/admin'}}";
    private const string All = "{'Action':'allow','HTTP':{'PathPrefix':'/'}}";
    private const string Role = "{'Action':'allow','HTTP':{'Header':[{'Name':'x-role','Exact':'ops'}]}}";
    private const string Reads = "{'Action':'allow','HTTP':{'Methods':['GET']}}";
    private const string Token = "{'Action':'allow','JWT':{'Providers':[{'Name':'idp'}]}}";

    [Theory]
    [InlineData(All, $"{Admin},{All}", "GET /admin/x", "deny: L7 intention web => api")]
    [InlineData(All, $"{Admin},{All}", "GET /ADMIN", "deny: L7 intention web => api")]
    [InlineData(All, $"{Admin},{All}", "GET /x%2F..%2Fadmin", "deny: L7 intention web => api")]
    [InlineData(All, $"{Admin},{All}", "GET /users", "")]
    [InlineData(All, $"{Admin},{All}", "GET /users/*", "")]
    [InlineData(All, $"{Admin},{All}", "GET /admin/*", "deny: L7 intention web => api")]
    [InlineData(All, $"{Admin},{All}", "GET /*", "may-deny: depends on the path (the report merged several requests)")]
    [InlineData(All, $"{Admin},{All}", "* *", "may-deny: depends on the path (the paths were not reported)")]
    [InlineData($"{Admin},{All}", All, "GET /admin", "allow: L7 intention web => api")]
    [InlineData($"{Admin},{All}", All, "* *", "may-allow: L7 intention web => api; now depends on the path (the paths were not reported)")]
    [InlineData(All, "{'Action':'allow','HTTP':{'PathRegex':'/users/.*'}}", "GET /users/*", "")]
    [InlineData(All, "{'Action':'allow','HTTP':{'PathRegex':'/users/.*'}}", "GET /orders/*", "deny: L7 intention web => api")]
    [InlineData(All, Role, "GET /", "may-deny: depends on the header x-role")]
    [InlineData(All, $"{Role},{All}", "GET /", "")]
    [InlineData(Role, $"{Admin},{Role}", "GET /users", "")]
    [InlineData(Role, $"{Reads},{Role}", "* /users",
        "may-allow: depends on the method, header x-role (the report merged several requests)")]
    [InlineData(Role, $"{Admin},{Role}", "GET /admin", "deny: L7 intention web => api; now depends on the header x-role")]
    [InlineData(All, Token, "GET /", "may-deny: depends on the JWT")]
    public void Changes_Permissions_AreDecidedWhereEveryPossibilityAgrees(string old, string next, string request, string expected)
    {
        var before = Policy(false, AllHttp, Provider("idp"), Intentions("api", $"{{'Name':'web','Permissions':[{old}]}}"));
        var after = before.With(Intentions("api", $"{{'Name':'web','Permissions':[{next}]}}"));

        var changes = Compare(before, after, Call("web", "api", request));

        Assert.Equal(expected, string.Concat(changes.Select(c => $"{c.Effect}: {c.Reason}")));
    }

    [Fact]
    public void Changes_DefaultDeny_MergesAnEdgesRequestsAndIgnoresPlaintext()
    {
        var before = Policy(true, Intentions("prod/*", "{'Name':'*','Action':'allow'}"));

        var changes = Compare(
            before, before.DefaultDeny(), Call("web", "prod/api", "GET /a"), Call("web", "prod/api", "GET /b"), Call("", "prod/api", "tcp"),
            Call("prod/web", "prod/api", "GET /a"), Call("web", "apii", "* *") with { Allowed = 0, ReportedByDestination = false });

        var change = Assert.Single(changes);
        Assert.Equal(
            ("web", "", 2, "deny", "default policy"), (change.Call.Source, change.Call.Path, change.Count, change.Effect, change.Reason));
    }

    [Fact]
    public void Changes_PermissionsOnTcpConnections_DenyThemUnlessTheProtocolChangesToo()
    {
        var entry = Intentions("api", $"{{'Name':'web','Permissions':[{All}]}}");
        var (tcp, http) = (Policy(true), Policy(true, AllHttp));

        Assert.Equal("deny", Assert.Single(Compare(http, http.With(entry), Call("web", "api", "tcp"))).Effect);
        Assert.Equal("may-deny", Assert.Single(Compare(tcp, tcp.With(entry, AllHttp), Call("web", "api", "tcp"))).Effect);
    }

    [Fact]
    public void Changes_ProviderGetsAnotherIssuer_MayDenyItsCallers()
    {
        var before = Policy(false, AllHttp, Provider("idp"), Intentions("api", $"{{'Name':'web','Permissions':[{Token}]}}"));

        Assert.Empty(Compare(before, before.With(Provider("idp")), Call("web", "api", "GET /")));
        Assert.Equal("may-deny", Assert.Single(Compare(before, before.With(Provider("idp", "b")), Call("web", "api", "GET /"))).Effect);
    }
}
