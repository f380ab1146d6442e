using System.Net;
using Konsul.Mesh.AspNetCore.Runtime;

namespace Konsul.Mesh.Proxy.Tests.Library;

public sealed class RuntimeAssumptionTests
{
    [Fact]
    public async Task SelfTest_OnThisRuntime_FindsNoFault() => Assert.Empty(await RuntimeSelfTest.RunAsync());

    [Fact]
    public void CallerAddress_OnARuntimeThatTakesItForLocal_IsAnotherOne()
    {
        static bool LooksLocal(IPAddress address) => IPAddress.IsLoopback(address.MapToIPv4());

        Assert.True(LooksLocal(CallerAddress.Preferred));
        Assert.False(LooksLocal(CallerAddress.Choose(LooksLocal)));
    }
}
