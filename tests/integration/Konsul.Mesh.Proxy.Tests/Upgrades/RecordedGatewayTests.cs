using Google.Protobuf;
using Konsul.Mesh.Passwords;
using Konsul.Mesh.Proxy.Sidecar;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Releases;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.Caching;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Tests.Upgrades;

/// <summary>Without a server, an ingress gateway enforces the rules in the cache that a release wrote.</summary>
public sealed class RecordedGatewayTests
{
    [Theory]
    [InlineData(PreviousRelease.Fifth)]
    [InlineData(PreviousRelease.Sixth)]
    public Task GatewayCache_WithoutAServer_AsksForThePassword(string commit) =>
        AssertGatewayOpensAsync(commit, "gateway", RecordedGateway.AssertAsksForThePasswordAsync);

    [Fact]
    public Task GatewayCache_WithoutAServer_EnforcesTheAllowlistAndTheSizeLimit() =>
        AssertGatewayOpensAsync(PreviousRelease.Fourth, "policies", RecordedPolicies.AssertEnforcedAsync);

    private static async Task AssertGatewayOpensAsync(string commit, string name, Func<int, Task> assertServesAtPort)
    {
        using var recording = new Recording(commit, name);
        var port = FreePorts.Next();
        MoveToThisMachine(commit, recording, (uint)port);
        using var admin = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{FreePorts.Next()}") };
        string[] arguments =
        [
            "gateway", "--server", $"127.0.0.1:{FreePorts.Next()}", "--admin-addr", admin.BaseAddress.Authority,
            "--agent-addr", "127.0.0.1:0", .. RecordedGateway.Options(commit, recording.PathOf("cache")),
        ];

        await using var program = new InProcessProgram(ProxySchema.Create(), arguments, recording.Time, async context =>
        {
            var options = SidecarOptions.From(context.Values);
            var limits = options.Limits with { VerifyPassword = PasswordHashes.Verify };
            await using var gateway = new SidecarHost(context, options with { Limits = limits });
            return await gateway.RunAsync();
        });
        await program.WaitUntilReadyAsync(admin, "/ready");

        await assertServesAtPort(port);
    }

    /// <summary>The recorded port may be taken and the password file has moved, so this replaces both in the cache.</summary>
    private static void MoveToThisMachine(string commit, Recording recording, uint port)
    {
        var node = new ProxyNode { ProxyId = RecordedGateway.Service, Node = RecordedSidecar.NodeOf(commit) };
        var cache = new SnapshotCache(recording.PathOf("cache"), node);
        var (types, problem, services) = cache.Read();
        Assert.True(types is not null, problem);
        foreach (var resource in types.Where(type => type.Type == ResourceType.Listener).SelectMany(type => type.Resources))
        {
            var listener = Listener.Parser.ParseFrom(resource.Body);
            foreach (var ingress in Descendants(listener).OfType<IngressPort>())
            {
                ingress.Port = port;
            }

            foreach (var rule in Descendants(listener).OfType<BasicAuthentication>())
            {
                rule.UserFile = recording.PathOf(RecordedGateway.UserFile);
            }

            resource.Body = listener.ToByteString();
        }

        Assert.Null(cache.Write(types, needsDirectory: services is not null));
    }

    private static IEnumerable<IMessage> Descendants(IMessage message) => message.Descriptor.Fields.InDeclarationOrder()
        .Select(field => field.Accessor.GetValue(message))
        .SelectMany(value => value as IEnumerable<IMessage> ?? new[] { value }.OfType<IMessage>())
        .SelectMany(child => Descendants(child).Prepend(child));
}
