namespace Konsul.Mesh.Model.Text;

/// <summary>Finds the name that a misspelled one was probably meant to be.</summary>
public static class Spelling
{
    private const int MaxLength = 64;

    /// <summary>The nearest known name by edit distance, if at most a third of the characters differ; otherwise null.</summary>
    public static string? Nearest(string given, IEnumerable<string> known, int maxEdits = int.MaxValue)
    {
        if (given.Length > MaxLength)
            return null;
        var (best, limit) = ((string?)null, Math.Clamp(given.Length / 3, 1, maxEdits));
        foreach (var name in known)
        {
            if (Math.Abs(name.Length - given.Length) <= limit && Distance(name, given) is var distance && distance <= limit)
                (best, limit) = (name, distance - 1);
        }

        return best;
    }

    /// <summary>The optimal string alignment distance, ignoring case: swapping two neighbors is one edit.</summary>
    private static int Distance(string a, string b)
    {
        Span<int> older = stackalloc int[b.Length + 1], previous = stackalloc int[b.Length + 1], row = stackalloc int[b.Length + 1];
        for (var j = 0; j <= b.Length; j++)
            row[j] = j;
        for (var i = 1; i <= a.Length; i++)
        {
            previous.CopyTo(older);
            row.CopyTo(previous);
            row[0] = i;
            for (var j = 1; j <= b.Length; j++)
            {
                row[j] = Math.Min(previous[j - 1] + (Same(a[i - 1], b[j - 1]) ? 0 : 1), Math.Min(previous[j], row[j - 1]) + 1);
                if (i > 1 && j > 1 && Same(a[i - 1], b[j - 2]) && Same(a[i - 2], b[j - 1]))
                    row[j] = Math.Min(row[j], older[j - 2] + 1);
            }
        }

        return row[b.Length];
    }

    private static bool Same(char a, char b) => char.ToLowerInvariant(a) == char.ToLowerInvariant(b);
}
