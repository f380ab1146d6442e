using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FrameworkTests;

public sealed class StartupClassTests(Sites sites)
{
    [Fact]
    public async Task App_WithAStartupClass_JoinsAndKnowsItsCaller()
    {
        var service = LocalApps.NewName();
        using var host = Host.CreateDefaultBuilder()
            .ConfigureLogging(logging => logging.ClearProviders())
            .ConfigureAppConfiguration(configuration => configuration.AddInMemoryCollection(sites.SettingsOf(service)))
            .ConfigureWebHostDefaults(web => web.UseStartup<Startup>())
            .Build();
        await host.StartAsync();
        await using var apps = new LocalApps(sites);

        var caller = await apps.StartCallerAsync(service);

        Assert.Equal(caller.Configuration["Konsul:Mesh:Service"], await caller.CreateClient().GetStringAsync($"http://{service}/up"));
        await host.StopAsync();
    }

    public sealed class Startup
    {
        public void ConfigureServices(IServiceCollection services) => services.AddKonsulMesh();

        public void Configure(IApplicationBuilder app) =>
            app.UseAuthentication().Run(context => context.Response.WriteAsync(context.User.Identity!.Name!));
    }
}
