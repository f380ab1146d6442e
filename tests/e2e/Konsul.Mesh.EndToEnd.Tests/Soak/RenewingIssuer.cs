using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>Plays cert-manager: it writes a new intermediate every half minute, so that an hour has the renewals of four months.</summary>
internal sealed class RenewingIssuer : IDisposable
{
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan Interval = Lifetime / 3;

    private readonly ExternalCa _root = ExternalCa.Root();
    private readonly string _file;
    private readonly Timer _timer;

    /// <param name="file">Gets the key and the chain.</param>
    /// <param name="rootFile">Gets the organization's root.</param>
    public RenewingIssuer(string file, string rootFile)
    {
        _file = file;
        File.WriteAllText(rootFile, _root.Pem);
        _timer = new Timer(_ => Renew(), null, TimeSpan.Zero, Interval);
    }

    public int Renewals { get; private set; }

    public void Stop() => _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

    public void Resume() => _timer.Change(TimeSpan.Zero, Interval);

    public void Dispose() => _timer.Dispose();

    private void Renew()
    {
        var backdate = TimeSpan.FromSeconds(2);
        var next = _root.Issue("Mesh Issuing CA", new() { PathLength = 0, FromDay = -backdate.TotalDays, UntilDay = Lifetime.TotalDays });
        File.WriteAllText(_file + ".new", next.KeyPem + next.ChainPem);
        File.Move(_file + ".new", _file, overwrite: true);
        Renewals++;
    }
}
