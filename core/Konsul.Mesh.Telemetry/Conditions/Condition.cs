using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Telemetry.Conditions;

/// <summary>
/// A fault that a component can see in itself, such as a background job that keeps failing. Once it has lasted, it appears in
/// <c>konsulctl check</c> and in the gauge <c>konsul_condition</c>. Thread-safe.
/// </summary>
/// <remarks>
/// It reaches the program's <see cref="ConditionRegistry"/> through the component's logger, so nothing has to be wired for it. It writes
/// no line to the log.
/// </remarks>
/// <param name="name">A few lowercase words with hyphens, never from input. It is a label of the gauge.</param>
/// <param name="fix">What an operator should do, as a sentence. Backticks mark commands and options.</param>
public sealed class Condition(ILogger log, string name, string fix)
{
    /// <summary>The fix for a job whose error has to speak for itself.</summary>
    public const string RemoveCause = "Remove the cause that the message names. The job is retried, so it needs no restart.";

    private volatile bool _mayHold;

    public string Name => name;

    public string Fix => fix;

    /// <summary>Set if calls fail or data is at risk. Otherwise it is a warning.</summary>
    public bool IsError { get; init; }

    /// <summary>How long a <see cref="Fail"/> counts. It must exceed the job's longest pause between attempts.</summary>
    public TimeSpan FailureLasts { get; init; } = TimeSpan.FromSeconds(45);

    /// <summary>The fault is present until <see cref="Clear"/>.</summary>
    public void Set(string message) => Send(new ConditionChange(this, message, IsAttempt: false));

    /// <summary>An attempt has failed. The fault also ends when no more do, as when the next attempt is a long watch.</summary>
    public void Fail(string message) => Send(new ConditionChange(this, message, IsAttempt: true));

    /// <summary>Cheap if there is no fault.</summary>
    public void Clear()
    {
        if (_mayHold)
        {
            Send(new ConditionChange(this, Message: null, IsAttempt: false));
        }
    }

    /// <summary>Sets the fault, or clears it for null.</summary>
    public void Update(string? message)
    {
        if (message is null)
        {
            Clear();
        }
        else
        {
            Set(message);
        }
    }

    private void Send(ConditionChange change)
    {
        _mayHold = change.Message is not null;
        log.Log(LogLevel.Trace, default, change, exception: null, static (sent, _) => sent.Message ?? "");
    }
}
