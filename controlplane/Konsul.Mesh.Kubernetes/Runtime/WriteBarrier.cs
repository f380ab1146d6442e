namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Lets one reconciler wait until the others have written what the cache holds now to the servers. Thread-safe.</summary>
internal sealed class WriteBarrier
{
    private readonly List<Writer> _writers = [];

    /// <summary>Adds a writer for good, so that a wait cannot end before its reconciler has started.</summary>
    public Writer Join()
    {
        var writer = new Writer();
        lock (_writers)
            _writers.Add(writer);
        return writer;
    }

    /// <summary>Completes once every writer has finished a pass that began after this call.</summary>
    public Task WaitAsync(CancellationToken cancellationToken)
    {
        lock (_writers)
            return Task.WhenAll(_writers.ConvertAll(writer => writer.RequestPass())).WaitAsync(cancellationToken);
    }

    internal sealed class Writer
    {
        private readonly Lock _lock = new();
        private readonly List<TaskCompletionSource> _begun = [];
        private TaskCompletionSource? _requested;

        /// <summary>Makes the reconciler begin a pass.</summary>
        public Action? Wake { get; set; }

        /// <summary>Call it before reading the cache.</summary>
        public void BeginPass()
        {
            lock (_lock)
            {
                if (_requested is not null)
                    _begun.Add(_requested);
                _requested = null;
            }
        }

        /// <summary>Call it when nothing is left to write.</summary>
        public void EndPass()
        {
            lock (_lock)
            {
                _begun.ForEach(waiter => waiter.SetResult());
                _begun.Clear();
            }
        }

        public Task RequestPass()
        {
            Task done;
            lock (_lock)
                done = (_requested ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            Wake?.Invoke();
            return done;
        }
    }
}
