using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Gaps merged by kind and subject, each from its first start to its last end.</summary>
internal sealed class GapSet
{
    /// <summary>Further gaps are kept without their subject.</summary>
    private const int MaxSubjects = 10_000;

    private readonly Dictionary<(string Kind, string Subject), StoredGap> _gaps = [];

    public IEnumerable<StoredGap> All => _gaps.Values;

    public void Add(string kind, string subject, long from, long to)
    {
        if (_gaps.Count >= MaxSubjects && !_gaps.ContainsKey((kind, subject)))
            subject = "";
        if (_gaps.TryGetValue((kind, subject), out var gap))
            (gap.FromMs, gap.ToMs) = (Math.Min(gap.FromMs, from), Math.Max(gap.ToMs, to));
        else
            _gaps[(kind, subject)] = new StoredGap { Kind = kind, Subject = subject, FromMs = from, ToMs = to };
    }

    public void RemoveBefore(long time)
    {
        foreach (var (key, gap) in _gaps)
        {
            if (gap.ToMs < time)
                _gaps.Remove(key);
        }
    }
}
