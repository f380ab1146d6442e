using System.Net;
using Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;
using Konsul.Mesh.Proxy.Core.Resilience.Queueing;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>
/// A seeded discrete event simulation of callers that reach one app through an <see cref="AdmissionController"/>. Calls arrive whatever
/// comes back, and the app works on a call even after its client has left. All times are in simulated seconds.
/// </summary>
internal sealed class QueueSimulation
{
    /// <summary>As a limit, stands for <c>auto</c>.</summary>
    public const int Automatic = 0;

    private readonly Random _random;
    private readonly AdmissionController _controller = new();
    private readonly PriorityQueue<Action, (double Time, int Order)> _events = new();
    private readonly List<Call> _backlog = [];
    private readonly List<Call> _calls = [];
    private int _scheduled;
    private int _busy;

    public QueueSimulation(int limit, int seed = 1, params string[] priority)
    {
        _random = new Random(seed);
        _controller.Configure(limit == Automatic ? double.PositiveInfinity : limit, limit == Automatic, [.. priority], now: 0);
        Tick();
    }

    /// <summary>Further calls wait inside the app, first in, first out.</summary>
    public int Workers { get; set; } = int.MaxValue;

    /// <summary>How often a worker takes the newest call instead, as the threads of a pool do.</summary>
    public double NewestFirst { get; set; }

    public double Now { get; private set; }

    /// <summary>The most calls that the app has had at once, without long polls.</summary>
    public int Peak { get; private set; }

    public IReadOnlyList<Call> Calls => _calls;

    /// <summary>Adds a Poisson process.</summary>
    public void Send(Source source, double perSecond, double from, double to)
    {
        for (var at = from + Gap(); at < to; at += Gap())
        {
            At(at, () => Arrive(source));
        }

        double Gap() => -Math.Log(1 - _random.NextDouble()) / perSecond;
    }

    public void Burst(Source source, int calls, double at)
    {
        for (var i = 0; i < calls; i++)
        {
            At(at, () => Arrive(source));
        }
    }

    public void At(double time, Action action) => _events.Enqueue(action, (time, _scheduled++));

    public void RunUntil(double end)
    {
        while (_events.TryPeek(out _, out var due) && due.Time < end)
        {
            Now = due.Time;
            _events.Dequeue()();
            StartWork();
        }
    }

    /// <summary>The fraction that succeeded of the source's calls that were sent from a time on, and have ended.</summary>
    public double SuccessOf(Source source, double from = 0) =>
        _calls.Where(call => call.Source == source && call.Sent >= from && call.Ended is not null).Average(call => call.Succeeded ? 1 : 0);

    /// <summary>The calls per second that were answered before their clients left.</summary>
    public double Goodput(double from, double to) =>
        _calls.Count(call => call.Succeeded && call.Ended >= from && call.Ended < to) / (to - from);

    private void Tick()
    {
        if (_controller.Waiting > 0)
        {
            _controller.Tick(Now);
        }

        At(Now + AdmissionController.TickSeconds, Tick);
    }

    private void Arrive(Source source)
    {
        var route = source.Route == Source.RandomRoute ? _random.Next() : source.Route + (10 * source.Caller[0]);
        var request = new AppCall { Route = route, MayBeLongPoll = source.IsGet, Caller = source.Caller, Client = source.Client };
        var call = new Call(source, request, Now);
        _calls.Add(call);
        if (double.IsFinite(source.Timeout))
        {
            At(Now + source.Timeout, () => GiveUp(call));
        }

        if (_controller.TryStart(request, Now))
        {
            ReachApp(call);
            return;
        }

        request.OnDecided = admission =>
        {
            call.IsRefused = admission == Admission.Refused;
            At(Now, admission == Admission.Admitted ? () => ReachApp(call) : () => End(call, succeeded: false));
        };
        _controller.Enqueue(request, Now);
    }

    private void GiveUp(Call call)
    {
        _controller.Cancel(call.Request);
        _controller.End(call.Request, CallResult.Unanswered, isAbandoned: true, Now);
        End(call, succeeded: false);
    }

    private void ReachApp(Call call)
    {
        call.Arrived = Now;
        if (call.Source.IsLongPoll)
        {
            At(Now + call.Source.App.Work(_random), () => Answer(call));
            return;
        }

        _backlog.Add(call);
        Peak = Math.Max(Peak, _busy + _backlog.Count);
    }

    private void StartWork()
    {
        while (_busy < Workers && _backlog.Count > 0)
        {
            var index = _random.NextDouble() < NewestFirst ? _backlog.Count - 1 : 0;
            var call = _backlog[index];
            _backlog.RemoveAt(index);
            _busy++;
            At(Now + call.Source.App.Work(_random), () =>
            {
                _busy--;
                Answer(call);
            });
        }
    }

    private void Answer(Call call)
    {
        _controller.End(call.Request, CallResult.Answered, isAbandoned: false, Now);
        End(call, succeeded: true);
    }

    private void End(Call call, bool succeeded)
    {
        if (call.Ended is not null)
        {
            return;
        }

        (call.Ended, call.Succeeded) = (Now, succeeded);
        if (call.Source.CallsAgain)
        {
            Arrive(call.Source);
        }
    }

    /// <summary>One kind of calls of one caller.</summary>
    public sealed record Source(string Caller, SimulatedApp App)
    {
        /// <summary>Each call has a route of its own.</summary>
        public const int RandomRoute = -1;

        /// <summary>From 0 to 9, within its caller.</summary>
        public int Route { get; init; }

        public bool IsGet { get; init; } = true;

        /// <summary>Whether its calls only wait in the app, and take no worker.</summary>
        public bool IsLongPoll { get; init; }

        /// <summary>Whether the end of a call begins the next.</summary>
        public bool CallsAgain { get; init; }

        public IPAddress Client { get; init; } = IPAddress.None;

        public double Timeout { get; init; } = double.PositiveInfinity;
    }

    public sealed record Call(Source Source, AppCall Request, double Sent)
    {
        /// <summary>When it reached the app.</summary>
        public double? Arrived { get; set; }

        public double? Ended { get; set; }

        public bool Succeeded { get; set; }

        public bool IsRefused { get; set; }

        public bool HasFailed => Ended is not null && !Succeeded;
    }
}
