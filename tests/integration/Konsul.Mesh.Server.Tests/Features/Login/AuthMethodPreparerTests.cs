using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Login;

public sealed class AuthMethodPreparerTests
{
    [Theory]
    [InlineData("ldap", """{"URLs":["ldaps://127.0.0.1:1"],"UserDN":"dc=com"}""")]
    [InlineData("jwt", """{"JWKSURL":"https://127.0.0.1:1"}""")]
    [InlineData("oidc", "{}")]
    public async Task Prepare_WhileAServerIsOld_IsRefused(string type, string config)
    {
        var time = new ManualTimeProvider();
        var state = new ReplicatedState(new StateStore(), "a", new MeshMetrics(new MetricRegistry(time)).Log, time);
        state.Attach(new ManualRoleLog(), null);
        var old = new ServerMember { Id = "old", Name = "old", RaftAddress = "x", Version = "0.1.0" };
        state.Store.Apply(state.View.Index + 1, CommandCodec.Encode(new RegisterServer { Server = old }));
        var preparer = new AuthMethodPreparer(null!, state.Features, time);

        var refusal = await Assert.ThrowsAsync<ApiException>(
            () => preparer.PrepareAsync(new AclAuthMethod { Id = "m", Type = type, Config = config }, null, CancellationToken.None));

        Assert.Equal(503, refusal.Status);
    }
}
