using System.Text;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Model.Tests.ConfigEntries;

public sealed class EntryNamespacesTests
{
    /// <summary>Each has one reference to the service db, with % where its Namespace goes.</summary>
    public static TheoryData<string, string> Referring { get; } = new()
    {
        { "service-router", """ "Routes":[{"Destination":{"Service":"db"%}}]""" },
        { "service-router", """ "Routes":[{"Mirror":{"Service":"db"%}}]""" },
        { "service-splitter", """ "Splits":[{"Weight":100,"Service":"db"%}]""" },
        { "service-resolver", """ "Redirect":{"Service":"db"%}""" },
        { "service-resolver", """ "Failover":{"*":{"Service":"db"%}}""" },
        { "service-resolver", """ "Failover":{"*":{"Targets":[{"Service":"db"%}]}}""" },
        { "service-defaults", """ "UpstreamConfig":{"Overrides":[{"Name":"db"%}]}""" },
        { "service-intentions", """ "Sources":[{"Name":"db"%,"Action":"allow","Type":"consul"}]""" },
        { "ingress-gateway", """ "Listeners":[{"Port":80,"Protocol":"tcp","Services":[{"Name":"db"%}]}]""" },
        { "terminating-gateway", """ "Services":[{"Name":"db"%}]""" },
    };

    [Theory]
    [MemberData(nameof(Referring))]
    public void Reference_InheritsTheEntrysNamespaceUnlessItNamesOne(string kind, string body)
    {
        Assert.Equal(Json("", ""), Write(Read(Json("default", "default"))));
        Assert.Equal(Json("prod", "prod"), Write(Read(Json("prod", ""))));
        Assert.Equal(Json("prod", "prod"), Write(Read(Json("", ""), ns: "prod")));
        foreach (var json in new[] { Json("prod", "default"), Json("prod", "staging"), Json("", "staging") })
        {
            var stored = ConfigEntryReader.ReadStored(ConfigEntryWriter.ToBytes(Read(json)));
            Assert.Equal(json, Write(stored));
        }

        string Json(string own, string referred) =>
            $$"""{"Kind":"{{kind}}","Name":"api"{{Field(own)}},{{body.Trim().Replace("%", Field(referred), StringComparison.Ordinal)}}}""";

        static string Field(string ns) => ns.Length == 0 ? "" : $",\"Namespace\":\"{ns}\"";
    }

    [Fact]
    public void Read_NamespaceWithoutService_MeansTheSameNameThere()
    {
        var entry = Read("""{"redirect":{"namespace":"staging"},"kind":"service-resolver","namespace":"prod","name":"api"}""", "other");

        Assert.Equal(("prod/api", "staging/api"), (entry.Name, Assert.Single(ConfigLinks.Of(entry))));
    }

    [Fact]
    public void IngressCertificate_CoversTheNamespacesOfItsServices()
    {
        var gateway = (IngressGateway)Read("""
            {"Kind":"ingress-gateway","Name":"edge","TLS":{"Enabled":true},
             "Listeners":[{"Port":443,"Protocol":"http","Services":[{"Name":"*","Namespace":"prod"}]}]}
            """);

        Assert.Contains("*.ingress.prod.ns.konsul", IngressNames.Of(gateway, "dc1").AsEnumerable());
    }

    [Fact]
    public void Read_GlobalKind_IgnoresTheRequestsNamespace() =>
        Assert.Equal("global", Read("""{"Kind":"proxy-defaults","Name":"global"}""", ns: "prod").Name);

    [Fact]
    public void Read_IntentionsForEveryNamespace_HaveBareSourcesInTheDefaultOne()
    {
        var entry = (ServiceIntentions)Read("""
            {"Kind":"service-intentions","Name":"*","Namespace":"*","Sources":[
              {"Name":"web","Action":"allow"},{"Name":"*","Namespace":"prod","Action":"allow"},
              {"Name":"*","Namespace":"*","Action":"deny"}]}
            """);

        Assert.Equal(["*/*", "web", "prod/*", "*/*"], entry.Sources.Select(s => s.Name).Prepend(entry.Name));
    }

    [Theory]
    [InlineData("service-defaults", """ "Name":"prod/api" """, "Name")]
    [InlineData("service-defaults", """ "Name":"api","Namespace":"a/b" """, "Namespace")]
    [InlineData("service-defaults", """ "Name":"api","Namespace":{} """, "Namespace")]
    [InlineData("service-defaults", """ "Name":"api","Namespace":"a","namespace":"b" """, "Namespace")]
    [InlineData("service-defaults", """ "Name":"api","Namespace":"*" """, "Name")]
    [InlineData("service-defaults", """ "Namespace":"prod" """, "Name")]
    [InlineData("proxy-defaults", """ "Name":"global","Namespace":"prod" """, "Namespace")]
    [InlineData("service-resolver", """ "Name":"api","Redirect":{"Service":"db","Namespace":"-"} """, "Redirect.Namespace")]
    [InlineData("terminating-gateway", """ "Name":"out","Services":[{"Name":"*","Namespace":"*"}] """, "Services[0].Name")]
    [InlineData("service-intentions", """ "Name":"api","Sources":[{"Name":"web","Namespace":"*","Action":"deny"}] """, "Sources[0].Name")]
    [InlineData("service-intentions",
        """ "Name":"*","Namespace":"prod","Sources":[{"Name":"web","Permissions":[{"Action":"deny","HTTP":{"PathExact":"/"}}]}] """,
        "Sources[0].Permissions")]
    public void Read_Invalid_NamesTheField(string kind, string fields, string path) =>
        Assert.Equal(path, Assert.Throws<ConfigEntryException>(() => Read($$"""{"Kind":"{{kind}}",{{fields}}}""")).Path);

    private static ConfigEntry Read(string json, string ns = "") => ConfigEntryReader.ReadNew(Encoding.UTF8.GetBytes(json), ns: ns);

    private static string Write(ConfigEntry entry) => Encoding.UTF8.GetString(ConfigEntryWriter.ToBytes(entry));
}
