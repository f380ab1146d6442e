using Konsul.Mesh.Proxy.Core.ExternalAuthorization;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

public sealed class CheckSlotsTests
{
    [Fact]
    public void Authorizer_ThatHangs_UsesUpOnlyItsOwnSlots()
    {
        var slots = new CheckSlots();

        var admitted = Enumerable.Range(0, CheckSlots.PerAuthorizer + 10).Count(_ => slots.TryEnter("hanging"));

        Assert.Equal(CheckSlots.PerAuthorizer, admitted);
        Assert.True(slots.TryEnter("healthy"));
        slots.Leave("hanging");
        Assert.Equal((true, false), (slots.TryEnter("hanging"), slots.TryEnter("hanging")));
    }
}
