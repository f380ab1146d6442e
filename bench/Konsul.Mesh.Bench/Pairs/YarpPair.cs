using System.Globalization;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>Two processes of this program that do nothing but YARP.</summary>
internal sealed class YarpPair : PeerPair
{
    private YarpPair(PairSetup setup) : base(setup)
    {
    }

    public override string Name => "yarp-h2";

    public override string Settings => "1 process per side, AddReverseProxy with one route, default settings";

    public override string HopProtocol => "h2";

    public static YarpPair Start(PairSetup setup)
    {
        var (outbound, inbound) = (FreePorts.Next(), FreePorts.Next());
        return new YarpPair(setup)
        {
            OutboundPort = outbound,
            InboundPort = inbound,
            Inbound = Run(setup, "inbound", inbound, $"http://127.0.0.1:{setup.AppPort}"),
            Outbound = Run(setup, "outbound", outbound, $"https://127.0.0.1:{inbound}"),
        };
    }

    protected override ProgramProcess StartOutbound(PairSetup setup, int listen, int peer) =>
        Run(setup, "outbound", listen, $"https://127.0.0.1:{peer}");

    private static ProgramProcess Run(PairSetup setup, string side, int listen, string to) => ProgramProcess.StartMeasured(
        $"yarp {side}",
        Environment.ProcessPath!,
        [typeof(YarpPair).Assembly.Location, StockYarp.Command, side, listen.ToString(CultureInfo.InvariantCulture), to, setup.Certificates.Folder]);
}
