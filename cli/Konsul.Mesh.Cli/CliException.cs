using Konsul.Mesh.ApiClient;

namespace Konsul.Mesh.Cli;

/// <summary>Ends the run with a code and one sentence on standard error.</summary>
internal sealed class CliException(int code, string message) : Exception(message)
{
    public int Code => code;

    /// <summary>The status of the HTTP response that caused it, or 0.</summary>
    public int Status { get; init; }

    /// <summary>The cause that the HTTP response gave.</summary>
    public ApiError Error { get; init; } = ApiError.Unknown;

    public static CliException TimedOut(Uri server, TimeSpan timeout) =>
        new(CliExit.Timeout, $"request to {server.GetLeftPart(UriPartial.Authority)} timed out after {timeout.TotalSeconds:0.###} s");
}
