using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Etcd.Tests.Fixtures;

/// <summary>
/// One etcd for a test class, started on first use. A test that stops or configures etcd, or depends on its revision or its list of leases,
/// starts its own.
/// </summary>
public sealed class SharedEtcd : IAsyncDisposable
{
    private EtcdMember? _etcd;

    /// <summary>Returns it without any key. The tests of a class run one at a time.</summary>
    internal async Task<EtcdMember> EmptyAsync()
    {
        if (_etcd is null)
        {
            return _etcd = await LocalEtcd.StartAsync();
        }

        await EtcdCtl.RunAsync(_etcd, "del", "", "--from-key");
        return _etcd;
    }

    public ValueTask DisposeAsync() => _etcd?.DisposeAsync() ?? default;
}
