using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Agents;

public sealed class EdgeMemoryTests
{
    /// <summary>This fails if a new runtime keeps its type data elsewhere, which would silently cost an edge agent 10 MB.</summary>
    [Theory]
    [InlineData(50, true)]
    [InlineData(128, false)]
    public async Task NativeAgent_MakesItsTypeDataEvictable_OnlyUnderASmallLimit(int mebibytes, bool isEvictable)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "memory cgroups need root");
        using var cap = MemoryCap.TryCreate($"konsul-edge-{Guid.NewGuid():N}", mebibytes);
        Assert.SkipWhen(cap is null, "this machine has no memory cgroups");
        using var folder = new TemporaryFolder();
        var options = $"--mode edge --server 127.0.0.1:{FreePorts.Next()} --agent-addr 127.0.0.1:0 --dns-addr off --grpc-addr off";
        var command = $"{cap.Join} && exec '{Programs.Proxy}' agent {options} --cache-dir '{folder.File("new")}'";

        await using var agent = ProgramProcess.Start("agent", "/bin/sh", ["-c", command]);
        await agent.WaitForLineAsync("Agent API listening");

        var mappings = await File.ReadAllTextAsync($"/proc/{agent.Id}/maps", TestContext.Current.CancellationToken);
        var isNative = !mappings.Contains("libcoreclr", StringComparison.Ordinal);
        Assert.Equal(isEvictable && isNative, mappings.Contains(folder.File("new"), StringComparison.Ordinal));
        Assert.DoesNotContain("its memory limit", agent.Output, StringComparison.Ordinal);
    }
}
