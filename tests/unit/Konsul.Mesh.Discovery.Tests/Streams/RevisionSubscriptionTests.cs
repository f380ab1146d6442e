using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Discovery.Translation;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Discovery.Tests.Streams;

public sealed class RevisionSubscriptionTests
{
    /// <summary>The translation has taken the write in, so it will not wake the stream again.</summary>
    [Fact]
    public void Update_WriteBetweenTheIndexAndTheTranslation_AsksForAnotherUpdate()
    {
        var mesh = new TestMesh().WithCa();
        mesh.Register("web", 8080);
        using var meter = new DiscoveryMeter();
        var context = new StreamContext(
            mesh.Store, TestMesh.Options, new(), NoRemoteServices.Instance, meter, TimeProvider.System, NullLogger.Instance);
        using var subscription = new RevisionSubscription(context, EndpointVisibility.Unlimited, directory: null, held: []);

        var index = context.Revisions.Get();
        mesh.Configure("""{"Kind":"service-defaults","Name":"web","Protocol":"http"}""", "release-1");
        var translation = ProxyTranslator.Translate(mesh.Store.View, "n1", TestMesh.SidecarOf("web"), context.Options, context.Cache)!;
        subscription.Update(index, translation);

        Assert.NotNull(subscription.Pending);
        Assert.True(subscription.Changed?.IsCompleted);
        subscription.Update(context.Revisions.Get(), translation);
        Assert.Null(subscription.Pending);
        Assert.Equal(["release-1"], subscription.Send().Revisions.Names);
    }
}
