using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>Two meshes of one server each, in folders named after their roles. They are peered, and export everything.</summary>
public static class RecordedPeering
{
    public const string Dialer = "dialer";
    public const string Acceptor = "acceptor";

    /// <summary>What the dialer has imported.</summary>
    public static Task<HashSet<string>> DumpAsync(AdminClient dialer) =>
        ApiDump.ReadAsync(dialer.GetAsync, [$"/v1/health/service/{SamplePeering.Imported}?peer={Acceptor}&consistent"]);

    internal static async Task<RecordingManifest> WriteAsync(TemporaryFolder output)
    {
        await using var dialerCluster = await PreviousRelease.StartServersAsync(1);
        await using var acceptorCluster = await PreviousRelease.StartServersAsync(1);
        using var dialerApi = new AdminClient(dialerCluster, 0);
        using var acceptorApi = new AdminClient(acceptorCluster, 0);
        var dialer = new SamplePeering.Side(Dialer, dialerApi, dialerCluster.GrpcAddress(0));
        var acceptor = new SamplePeering.Side(Acceptor, acceptorApi, acceptorCluster.GrpcAddress(0));
        await SamplePeering.EstablishAsync(dialer, acceptor);
        await SamplePeering.ExportAllAsync(dialer, acceptor);
        await SamplePeering.ExportAllAsync(acceptor, dialer);
        await SamplePeering.AssertNewServiceCrossesAsync(acceptor, dialer, SamplePeering.Imported);
        var dump = await DumpAsync(dialerApi);

        await ServerFiles.KillAndSaveAsync(dialerCluster, output.File(Dialer));
        await ServerFiles.KillAndSaveAsync(acceptorCluster, output.File(Acceptor));
        return new(dump) { GrpcAddresses = new() { [Dialer] = dialer.GrpcAddress, [Acceptor] = acceptor.GrpcAddress } };
    }
}
