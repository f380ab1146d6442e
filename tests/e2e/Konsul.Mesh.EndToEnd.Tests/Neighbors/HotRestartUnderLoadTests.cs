using System.Runtime.Versioning;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Neighbors;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>A proxy whose stalled transfers fill its 256 MiB is restarted in the same cgroup. Neither process is killed.</summary>
[SupportedOSPlatform("linux")]
public sealed class HotRestartUnderLoadTests : LimitedProxyTestBase
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Sidecars_InOneCgroup_BothSurviveStalledTransfers(bool areUploads)
    {
        var (port, appPort) = (FreePorts.Next(), await StartAppAsync());
        string[] options = ["--upstream", $"api:{port}", "--hot-restart", Path.Combine(Mesh.Folder, "web.sock")];
        await Mesh.AddSidecarAsync("api", "api", appPort);
        await StartLimitedSidecarAsync("web", appPort, "http", options);
        await ServedAsync(CallAsync);
        await StallTransfersAsync();

        await StartLimitedSidecarAsync("web", appPort, "http", options);
        await StallTransfersAsync();

        await AssertCallsSucceedAsync(CallAsync);

        async Task StallTransfersAsync()
        {
            for (var i = 0; i < 1500; i++)
            {
                var connection = Keep(await NeighborPorts.ConnectAsync(port, default));
                connection.Socket.SendBufferSize = Piece.Length / 4;
                _ = areUploads ? FillAsync(connection, StalledUpload, default) : SendGetAsync(connection, NeighborApp.Download, default);
            }

            await Task.Delay(FillTime);
        }

        async Task CallAsync(CancellationToken cancel) =>
            await GetAsync(Keep(await NeighborPorts.ConnectAsync(port, cancel)), NeighborApp.Echo, cancel);
    }
}
