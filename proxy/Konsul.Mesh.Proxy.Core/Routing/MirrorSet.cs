namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>The mirrors of one rule. Each request gets one sample, which decides for all of them whether it is copied.</summary>
internal sealed class MirrorSet(MirrorStep[] mirrors)
{
    private readonly WeylSequence _samples = new(WeylSequence.Mirror);
    private readonly double _largestPercent = mirrors.Max(mirror => mirror.Rules.Percent);

    /// <summary>The percentages are exact only if each request draws once.</summary>
    public int DrawSample() => _samples.Next();

    public bool Copies(int sample) => WeylSequence.IsWithin(sample, _largestPercent);

    /// <summary>The mirrors that get a copy.</summary>
    public IEnumerable<MirrorStep> Taking(int sample) => mirrors.Where(mirror => WeylSequence.IsWithin(sample, mirror.Rules.Percent));
}
