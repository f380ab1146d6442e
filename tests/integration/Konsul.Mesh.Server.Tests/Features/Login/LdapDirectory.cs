using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Features.Login;

/// <summary>
/// OpenLDAP on loopback. Alice is in Engineering, which is in Staff and the reverse; Bob is in the POSIX group ops. It requires TLS, and
/// accepts a bind without a password as anonymous, as Active Directory does.
/// </summary>
public sealed class LdapDirectory : IAsyncLifetime
{
    public const string BindPassword = "reader-s3cret";
    public const string Password = " pä55 (word)* ";
    public const string OddUser = @"zoë (ops)*\";

    private const string Base = "dc=company,dc=com";
    private readonly TemporaryFolder _folder = new();
    private readonly int[] _ports = FreePorts.Next(2);
    private ProgramProcess? _slapd;
    private string _certificate = "";

    public string StartTlsUrl => $"ldap://127.0.0.1:{_ports[0]}";

    public string Url => $"ldaps://127.0.0.1:{_ports[1]}";

    public JsonObject Config()
    {
        Assert.SkipWhen(_slapd is null, "slapd is not installed");
        return new JsonObject
        {
            ["URLs"] = new JsonArray(Url),
            ["CACert"] = _certificate,
            ["BindDN"] = $"cn=reader,{Base}",
            ["BindPassword"] = BindPassword,
            ["UserDN"] = $"ou=People,{Base}",
            ["GroupDN"] = $"ou=Groups,{Base}",
            ["Timeout"] = "1m",
        };
    }

    public async ValueTask InitializeAsync()
    {
        if (Programs.Find("slapd") is not { } slapd)
            return;
        using var certificate = LoopbackCertificate.Create();
        using var key = certificate.GetECDsaPrivateKey()!;
        await File.WriteAllTextAsync(_folder.File("cert.pem"), _certificate = certificate.ExportCertificatePem());
        await File.WriteAllTextAsync(_folder.File("key.pem"), key.ExportPkcs8PrivateKeyPem());
        await File.WriteAllTextAsync(_folder.File("data.ldif"), Entries());
        await File.WriteAllTextAsync(_folder.File("slapd.conf"), $"""
            include /etc/ldap/schema/core.schema
            include /etc/ldap/schema/cosine.schema
            include /etc/ldap/schema/nis.schema
            include /etc/ldap/schema/inetorgperson.schema
            moduleload back_mdb
            moduleload memberof
            TLSCertificateFile {_folder.File("cert.pem")}
            TLSCertificateKeyFile {_folder.File("key.pem")}
            security tls=1
            allow bind_anon_dn
            database mdb
            suffix "{Base}"
            directory {_folder.Path}
            dbnosync
            overlay memberof
            access to attrs=userPassword by anonymous auth
            access to dn.subtree="ou=Groups,{Base}" by dn.exact="cn=reader,{Base}" read
            access to * by * read

            """);
        string[] import = ["-T", "add", "-f", "slapd.conf", "-l", "data.ldif"];
        await using (var add = ProgramProcess.Start("slapadd", slapd, import, null, _folder.Path))
            Assert.True(await add.WaitForExitAsync() == 0, add.Output);
        _slapd = ProgramProcess.Start("slapd", slapd, ["-f", "slapd.conf", "-d", "none", "-h", $"{StartTlsUrl} {Url}"], null, _folder.Path);
        await Eventually.HoldsAsync("slapd listens", async () =>
        {
            _slapd.ThrowIfEnded();
            try
            {
                foreach (var port in _ports)
                {
                    using var client = new TcpClient();
                    await client.ConnectAsync(IPAddress.Loopback, port);
                }

                return true;
            }
            catch (SocketException)
            {
                return false;
            }
        });
    }

    public async ValueTask DisposeAsync()
    {
        if (_slapd is not null)
            await _slapd.DisposeAsync();
        _folder.Dispose();
    }

    private static string Entries()
    {
        static string Encoded(string text) => Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(text));
        static string Person(string cn, string uid, string more = "") =>
            $"dn: cn={cn},ou=People,{Base}\nobjectClass: inetOrgPerson\nsn: x\n"
            + $"uid:: {Encoded(uid)}\nuserPassword:: {Encoded(Password)}{more}";
        const string Alice = $@"cn=Smith\, Alice (R&D),ou=People,{Base}";
        const string Engineering = $"cn=Engineering,ou=Groups,{Base}";
        const string Staff = $@"cn=Staff\, All,ou=Groups,{Base}";
        return string.Join(
            "\n\n",
            $"dn: {Base}\nobjectClass: domain",
            $"dn: ou=People,{Base}\nobjectClass: organizationalUnit",
            $"dn: ou=Groups,{Base}\nobjectClass: organizationalUnit",
            $"dn: cn=reader,{Base}\nobjectClass: person\nsn: x\nuserPassword: {BindPassword}",
            Person(@"Smith\, Alice (R&D)", "alice", $"\nmemberOf: {Engineering}"),
            Person("Bob", "bob", "\nemployeeType: contractor"),
            Person("Zoe", OddUser),
            Person("Twin 1", "twin"),
            Person("Twin 2", "twin"),
            $"dn: {Engineering}\nobjectClass: groupOfNames\nmember: {Alice}\nmember: {Staff}\nmemberOf: {Staff}",
            $"dn: {Staff}\nobjectClass: groupOfUniqueNames\nuniqueMember: {Engineering}\nmemberOf: {Engineering}",
            $"dn: cn=ops,ou=Groups,{Base}\nobjectClass: posixGroup\ngidNumber: 1\nmemberUid: bob\n");
    }
}
