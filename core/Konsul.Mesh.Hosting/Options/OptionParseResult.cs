namespace Konsul.Mesh.Hosting.Options;

/// <summary>Either the option values, or the output of <c>--help</c> or <c>--version</c>.</summary>
public sealed record OptionParseResult(OptionValues? Values, string? Text);
