using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench;

/// <summary>An expected failure with a one-line message. Exit codes: 64 usage, 69 missing dependency, 1 other.</summary>
public sealed class BenchException(string message, int exitCode = 1) : Exception(message)
{
    public int ExitCode { get; } = exitCode;

    /// <summary>Whether the message explains the failure without a stack trace.</summary>
    public static bool IsExpected(Exception e) => e is BenchException or ProgramEndedException or TimeoutException;

    /// <summary>Whether the exception fails only one part, so that the run can continue.</summary>
    public static bool IsOfOnePart(Exception e, CancellationToken cancel) =>
        IsExpected(e) || e is HttpRequestException or IOException or SocketException or AuthenticationException or JsonException
        || (e is OperationCanceledException && !cancel.IsCancellationRequested);
}
