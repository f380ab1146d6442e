using System.Text.RegularExpressions;

namespace Konsul.Mesh.Ca.Import;

/// <summary>One block of a PEM file (RFC 7468).</summary>
/// <param name="Label">For example "CERTIFICATE".</param>
/// <param name="Headers">RFC 1421 header lines, which OpenSSL's traditional encrypted keys have.</param>
/// <param name="Content">The decoded bytes.</param>
internal sealed partial record PemBlock(string Label, IReadOnlyList<string> Headers, byte[] Content)
{
    /// <summary>Ignores text between blocks, byte order marks, indentation and the style of line ends.</summary>
    /// <exception cref="FormatException">
    /// A block is truncated or not base64. The message names the field and never quotes content.
    /// </exception>
    public static List<PemBlock> ReadAll(string text, string field)
    {
        var blocks = new List<PemBlock>();
        foreach (Match begin in Begin().Matches(text))
        {
            var (label, start) = (begin.Groups[1].Value, begin.Index + begin.Length);
            var end = text.IndexOf("-----", start, StringComparison.Ordinal);
            if (end < 0 || !text.AsSpan(end).StartsWith($"-----END {label}-----", StringComparison.Ordinal))
            {
                throw new FormatException($"{field}: PEM block {blocks.Count + 1} ({label}) has no matching END line.");
            }

            var lines = text[start..end].Split(['\r', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
            var headers = lines.TakeWhile(line => line.Contains(':', StringComparison.Ordinal)).ToList();
            try
            {
                blocks.Add(new PemBlock(label, headers, Convert.FromBase64String(string.Concat(lines.Skip(headers.Count)))));
            }
            catch (FormatException)
            {
                throw new FormatException($"{field}: PEM block {blocks.Count + 1} ({label}) is not valid base64.");
            }
        }

        return blocks;
    }

    /// <summary>The block in canonical form.</summary>
    public string ToPem() =>
        string.Join('\n', [$"-----BEGIN {Label}-----", .. Headers, Convert.ToBase64String(Content), $"-----END {Label}-----", ""]);

    [GeneratedRegex("-----BEGIN ([A-Z0-9 ]{1,40})-----")]
    private static partial Regex Begin();
}
