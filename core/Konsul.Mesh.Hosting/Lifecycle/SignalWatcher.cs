using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Hosting.Lifecycle;

/// <summary>SIGTERM and SIGINT drain, a second one forces; SIGHUP reloads. The default action of the runtime is suppressed.</summary>
/// <remarks>
/// On Windows, SIGQUIT is Ctrl+Break, SIGHUP means that the console is closing, and SIGTERM that the system is shutting down. All drain.
/// After the last two, Windows ends the process as soon as the handler returns, so the handler waits for the process to exit by itself.
/// </remarks>
public sealed class SignalWatcher : IDisposable
{
    private readonly List<PosixSignalRegistration> _registrations = [];
    private readonly Action _drain;
    private readonly Action _force;
    private readonly Action _reload;
    private int _stops;
    private volatile bool _isWaitingForExit;

    /// <param name="drain">Called at the first SIGTERM or SIGINT; must return soon.</param>
    /// <param name="force">Called at every later one.</param>
    /// <param name="reload">Called at SIGHUP.</param>
    public SignalWatcher(Action drain, Action force, Action reload)
    {
        (_drain, _force, _reload) = (drain, force, reload);
        foreach (var signal in (ReadOnlySpan<PosixSignal>)[PosixSignal.SIGTERM, PosixSignal.SIGINT, PosixSignal.SIGHUP])
        {
            _registrations.Add(PosixSignalRegistration.Create(signal, Received));
        }

        if (!Platform.IsUnix)
        {
            _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGQUIT, Received));
        }
    }

    public void Dispose()
    {
        // Windows may block the removal of a handler while it runs.
        if (!_isWaitingForExit)
        {
            _registrations.ForEach(registration => registration.Dispose());
        }
    }

    internal void Received(PosixSignalContext context)
    {
        context.Cancel = true;
        var endsProcess = !Platform.IsUnix && context.Signal is PosixSignal.SIGHUP or PosixSignal.SIGTERM;
        _isWaitingForExit |= endsProcess;
        if (context.Signal == PosixSignal.SIGHUP && Platform.IsUnix)
        {
            _reload();
        }
        else if (Interlocked.Increment(ref _stops) == 1)
        {
            _drain();
        }
        else
        {
            _force();
        }

        if (endsProcess)
        {
            WaitForExit();
        }
    }

    [SuppressMessage("ApiDesign", "RS0030", Justification = "No event follows: the process exits, or Windows ends it after its grace.")]
    private static void WaitForExit() => Thread.Sleep(Timeout.Infinite);
}
