namespace Konsul.Mesh.Proxy.Core.ClientState;

/// <summary>A number of entries or bytes that several tables share, each through an <see cref="Account"/>. Thread-safe.</summary>
/// <remarks>
/// The capacity goes to whoever asks first, so that one large table can have all of it. An eighth more is divided evenly and is always
/// granted, so that a flood of one table leaves the small ones working.
/// </remarks>
internal sealed class SharedAllowance(long capacity)
{
    private const int GuaranteedPart = 8;

    private readonly Lock _lock = new();
    private readonly long _capacity = capacity;
    private long _used;
    private int _accounts;

    public Account Open()
    {
        lock (_lock)
        {
            _accounts++;
            return new Account(this);
        }
    }

    /// <summary>One table's part. Once disposed, it holds and grants nothing.</summary>
    internal sealed class Account(SharedAllowance shared) : IDisposable
    {
        private long _used;
        private bool _wasRefused;
        private bool _isClosed;

        /// <summary>Whether it has been refused, and the allowance has been at least three quarters full at each look since.</summary>
        public bool IsShort
        {
            get
            {
                lock (shared._lock)
                {
                    _wasRefused &= shared._used >= shared._capacity / 4 * 3;
                    return _wasRefused;
                }
            }
        }

        public bool TryTake(long amount = 1)
        {
            lock (shared._lock)
            {
                if (_isClosed)
                {
                    return false;
                }

                var isGuaranteed = _used + amount <= shared._capacity / GuaranteedPart / shared._accounts;
                if (amount > 0 && !isGuaranteed && amount > shared._capacity - shared._used)
                {
                    _wasRefused = true;
                    return false;
                }

                Add(amount);
                return true;
            }
        }

        /// <summary>For the few entries that a table cannot do without.</summary>
        public void TakeAnyway() => Release(-1);

        public void Release(long amount = 1)
        {
            lock (shared._lock)
            {
                Add(_isClosed ? 0 : -amount);
            }
        }

        public void Dispose()
        {
            lock (shared._lock)
            {
                Add(-_used);
                shared._accounts -= _isClosed ? 0 : 1;
                _isClosed = true;
            }
        }

        private void Add(long amount)
        {
            _used += amount;
            shared._used += amount;
        }
    }
}
