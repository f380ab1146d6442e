using Konsul.Mesh.Contracts.Traffic;

namespace Konsul.Mesh.Contracts.Rehearsal;

/// <summary>The observed calls whose outcome a change may affect.</summary>
public sealed record RehearsalReport
{
    /// <summary>The calls were observed in this period.</summary>
    public ObservedWindow Window { get; set; } = new();

    /// <summary>This counts all observed calls that the token may see.</summary>
    public long Observed { get; set; }

    /// <summary>This counts the observed calls whose outcome stays the same.</summary>
    public long Unchanged { get; set; }

    /// <summary>This counts the items of `Changes` whose effect is `deny` or `may-deny`. It does not count calls.</summary>
    public int Denied { get; set; }

    /// <summary>These are the calls whose outcome may change.</summary>
    public IReadOnlyList<ChangedCalls> Changes { get; set; } = [];

    /// <summary>These sentences say what else to know before making the change.</summary>
    public IReadOnlyList<string> Notes { get; set; } = [];
}
