using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit.Processes;
using Konsul.Mesh.TestKit.Wan;

namespace Konsul.Mesh.EndToEnd.Tests.Wan;

/// <summary>One mesh for a class. Each test first repairs whatever the previous one broke.</summary>
public sealed class WanFixture : IAsyncDisposable
{
    private WanMesh? _mesh;

    public async Task<WanMesh> ServingAsync()
    {
        if (_mesh is null)
        {
            if (await WanMesh.WhyNotAsync() is { } reason)
                Assert.Skip(reason);
            return _mesh = await WanMesh.StartAsync(Log);
        }

        _mesh.Heal();
        _mesh.Dc2["gateway0"].Send(Signal.Continue);
        foreach (var datacenter in _mesh.All)
            datacenter.Restart();
        await _mesh.UntilServingAsync();
        return _mesh;
    }

    public static Task UntilPrintsAsync(WanDatacenter datacenter, string command, string pattern, int code = 0) =>
        WanDatacenter.UntilAsync($"{command} in {datacenter.Name}", async () =>
        {
            await Task.Delay(100);
            var result = await datacenter.ShellAsync(command);
            Assert.True(result.Code == code && Regex.IsMatch(result.Output, pattern), $"{result}");
        });

    public ValueTask DisposeAsync() => _mesh?.DisposeAsync() ?? default;

    /// <summary>A fixture is disposed after its last test, and so has no test output.</summary>
    private static void Log(string text)
    {
        var folder = Directory.CreateDirectory(Path.Combine(Programs.Root, "artifacts", "test-results")).FullName;
        File.AppendAllText(Path.Combine(folder, "wan-programs.log"), text + "\n");
    }
}
