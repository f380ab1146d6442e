using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Library;

/// <summary>Adds apps with the library to a mesh of real programs.</summary>
internal static class LibraryMeshExtensions
{
    /// <summary>The settings of an instance of the service on a free loopback port.</summary>
    public static Dictionary<string, string?> LibrarySettings(
        this MeshHarness mesh, string service, params (string Key, string Value)[] more)
    {
        var settings = new Dictionary<string, string?>
        {
            ["Service"] = service,
            ["Server"] = mesh.Server.GrpcAddress,
            ["InboundAddr"] = "127.0.0.1:0",
        };
        foreach (var (key, value) in more)
            settings[key] = value;
        return settings;
    }

    /// <summary>Starts an instance of the service, and returns when it has joined. The mesh stops it.</summary>
    public static async Task<LibraryApp> AddLibraryAsync(
        this MeshHarness mesh, string service, RequestDelegate handle, params (string Key, string Value)[] more)
    {
        var app = mesh.Keep(await LibraryApp.StartAsync(mesh.LibrarySettings(service, more), handle));
        await app.WaitUntilJoinedAsync();
        return app;
    }

    /// <summary>A caller that starts afterwards has the service's endpoints in its first configuration.</summary>
    public static Task WaitUntilHealthyAsync(this MeshHarness mesh, string service) => Eventually.HoldsAsync(
        $"{service} has a healthy instance",
        async () => await mesh.Server.Http.GetFromJsonAsync<JsonArray>($"/v1/health/connect/{service}?passing") is { Count: > 0 });
}
