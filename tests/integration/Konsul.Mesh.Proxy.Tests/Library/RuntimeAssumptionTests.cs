using System.Net;
using Konsul.Mesh.AspNetCore.Outbound;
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

    /// <summary>It fails when a newer runtime adds a setting of such a type, which the copy would lack.</summary>
    [Fact]
    public void HandlerCopy_HasEverySimpleSettingOfTheOriginal()
    {
        using var own = new SocketsHttpHandler { Proxy = new WebProxy(), Credentials = new NetworkCredential() };
        var settings = typeof(SocketsHttpHandler).GetProperties().Where(property => property.CanWrite).ToList();
        foreach (var setting in settings)
        {
            setting.SetValue(own, setting.GetValue(own) switch
            {
                bool flag => !flag,
                int => 70_000,
                TimeSpan => TimeSpan.FromSeconds(7),
                DecompressionMethods => DecompressionMethods.All,
                HttpKeepAlivePingPolicy => HttpKeepAlivePingPolicy.WithActiveRequests,
                var other => other,
            });
        }

        using var copy = HandlerCopy.Of(own, _ => null);

        Assert.All(settings, setting => Assert.Equal((setting.Name, setting.GetValue(own)), (setting.Name, setting.GetValue(copy))));
    }
}
