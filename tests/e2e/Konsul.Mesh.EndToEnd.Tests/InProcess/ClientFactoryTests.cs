using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

/// <summary>Apps that change how <c>IHttpClientFactory</c> is registered, or depend on it early.</summary>
[Collection(nameof(InProcessMesh))]
public sealed class ClientFactoryTests(InProcessFixture fixture)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task App_RemovesOneHook_ItsClientsStayInTheMesh(bool removesFilters)
    {
        await using var pair = await fixture.StartPairAsync(
            client: (builder, _) => (removesFilters ? RemoveFilters : (Action<WebApplicationBuilder>)ReplaceBuilder)(builder));

        Assert.Equal(pair.ApiName, await pair.Http.GetStringAsync("/up"));
    }

    [Fact]
    public async Task App_RemovesBothHooks_DoesNotStart()
    {
        var builder = fixture.CreateBuilder(fixture.NewName("web"));
        RemoveFilters(builder);
        ReplaceBuilder(builder);
        await using var app = builder.Build();

        var refused = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync());

        Assert.Contains($"Call {nameof(KonsulMeshExtensions.AddKonsulMesh)} after both", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task LoggerProvider_TakesTheFactory_TheAppStarts(bool createsClientAtOnce)
    {
        await using var pair = await fixture.StartPairAsync(client: (builder, _) =>
        {
            builder.Services.AddHttpClient("logs").RemoveAllLoggers();
            builder.Services.AddSingleton<ILoggerProvider>(services =>
            {
                var clients = services.GetRequiredService<IHttpClientFactory>();
                using var client = createsClientAtOnce ? clients.CreateClient("logs") : null;
                return NullLoggerProvider.Instance;
            });
            builder.Services.AddSingleton<ILoggerProvider, ShippingProvider>();
        });

        Assert.Equal(pair.ApiName, await pair.Http.GetStringAsync("/up"));
    }

    private static void RemoveFilters(WebApplicationBuilder builder) => builder.Services.RemoveAll<IHttpMessageHandlerBuilderFilter>();

    private static void ReplaceBuilder(WebApplicationBuilder builder) =>
        builder.Services.Add(new ServiceCollection().AddHttpClient().Single(d => d.ServiceType == typeof(HttpMessageHandlerBuilder)));

    public sealed class ShippingProvider(IHttpClientFactory clients) : ILoggerProvider
    {
        public IHttpClientFactory Clients => clients;

        public ILogger CreateLogger(string categoryName) => NullLogger.Instance;

        public void Dispose()
        {
        }
    }
}
