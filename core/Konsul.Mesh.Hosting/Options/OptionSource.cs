namespace Konsul.Mesh.Hosting.Options;

internal enum OptionSource
{
    Default,
    File,
    Environment,
    Flag,

    /// <summary>The host of a library passed the value.</summary>
    Host,
}
