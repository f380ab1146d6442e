using Konsul.Mesh.Discovery.Translation;

namespace Konsul.Mesh.Discovery.Tests.Translation;

public sealed class ResourceCacheTests
{
    private readonly TestMesh _mesh = new TestMesh().WithCa();
    private readonly ResourceCache _cache = new();

    public ResourceCacheTests() => _mesh.Store.Changed += _cache.Publish;

    [Fact]
    public void Services_ThatComeAndGoUnderNewNames_DoNotAccumulate()
    {
        var firstPeak = PeakDuringChurn("first");

        Assert.InRange(PeakDuringChurn("second"), 1, firstPeak);
    }

    [Fact]
    public void Services_ThatStay_AreKept()
    {
        Add("api");
        var cached = _cache.Count;

        for (var i = 0; i < 2 * ResourceCache.MinRemovals; i++)
        {
            _mesh.Register("api", 1 + i);
        }

        Assert.InRange(_cache.Count, Math.Max(cached, 1), int.MaxValue);
    }

    private int PeakDuringChurn(string prefix)
    {
        var peak = 0;
        for (var i = 0; i < ResourceCache.MinRemovals; i++)
        {
            Add($"{prefix}-{i}");
            peak = Math.Max(peak, _cache.Count);
            _mesh.Deregister($"{prefix}-{i}");
        }

        return peak;
    }

    private void Add(string service)
    {
        _mesh.Register(service, 80, upstreams: TestMesh.To($"{service}-db", 9001));
        Assert.NotNull(ProxyTranslator.Translate(_mesh.Store.View, "n1", TestMesh.SidecarOf(service), TestMesh.Options, _cache));
    }
}
