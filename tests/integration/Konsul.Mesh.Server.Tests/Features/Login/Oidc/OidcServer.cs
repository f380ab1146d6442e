using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Login.Oidc;

/// <summary>A default-deny server with an audit log and the policy <c>developer</c>. Its clock stands still.</summary>
public sealed class OidcServer : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();

    public ManualTimeProvider Time { get; } = new();

    public AclServer Acl { get; } = new();

    public string AuditFile => _folder.File("audit.log");

    public async ValueTask InitializeAsync()
    {
        Acl.Server = await TestServer.StartAsync(
            Time, change: settings => settings with { ManagementToken = AclServer.Root, Audit = new AuditSettings { File = AuditFile } });
        await Acl.MustAsync("PUT", "/v1/acl/policy", """{"Name":"developer","Rules":"service_prefix \"shop\" { policy = \"write\" }"}""");
    }

    public async ValueTask DisposeAsync()
    {
        await Acl.DisposeAsync();
        _folder.Dispose();
    }
}
