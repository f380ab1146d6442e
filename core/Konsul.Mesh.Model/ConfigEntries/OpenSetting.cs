namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>A setting that admits everyone because it is empty.</summary>
/// <param name="Field">Its path, such as <c>Audiences</c>.</param>
/// <param name="Problem">A sentence without its full stop.</param>
/// <param name="Advice">A clause that says what to write instead.</param>
public sealed record OpenSetting(string Field, string Problem, string Advice);
