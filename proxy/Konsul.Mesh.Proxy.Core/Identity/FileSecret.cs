using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>
/// A value loaded from files that may be replaced at any time. The current value is kept until the new files are valid.
/// </summary>
/// <param name="read">Parses the file contents.</param>
/// <param name="validate">Says why a value is invalid at present. An invalid value never replaces a valid one.</param>
internal sealed class FileSecret<T>(string[] paths, Func<string[], T> read, Func<T, string?>? validate = null) : IFileSecret
    where T : class
{
    /// <summary>Refreshes are a second apart, so this many in a row mean more than a slow read.</summary>
    internal const int SkipsUntilStalled = 10;

    private readonly Lock _refreshing = new();
    private byte[] _seen = [];

    /// <summary>The refreshes that were skipped since the last one that finished.</summary>
    private int _skips;
    private volatile string _lastError = "";
    private volatile T? _current;

    public T Current => _current!;

    public bool IsLoaded => _current is not null;

    public string? Error => !IsLoaded ? $"{paths[0]} is not loaded. {_lastError}"
        : validate?.Invoke(Current) is { } invalid ? $"{paths[0]} is in use but invalid. {invalid}"
        : _lastError is { Length: > 0 } trouble ? $"{paths[0]} was not reloaded, and its previous contents stay in use. {trouble}"
        : null;

    /// <summary>Compares contents instead of timestamps, because mounted secrets are updated by swapping a parent symlink.</summary>
    /// <returns>Whether the value changed.</returns>
    /// <exception cref="Exception">See <see cref="FileSecrets.IsUnusable"/>.</exception>
    public bool Load()
    {
        var texts = Array.ConvertAll(paths, File.ReadAllText);
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', texts)));
        if (hash.AsSpan().SequenceEqual(_seen))
        {
            return false;
        }

        var next = read(texts);
        if (_current is { } current && validate?.Invoke(next) is { } invalid && validate(current) is null)
        {
            throw new CryptographicException(invalid);
        }

        (_current, _seen) = (next, hash);
        return true;
    }

    /// <summary>Reloads changed files, unless an earlier call is still reading them. Each error is logged once.</summary>
    public void Refresh(ILogger log)
    {
        if (!_refreshing.TryEnter())
        {
            CountSkip(log);
            return;
        }

        try
        {
            if (Load())
            {
                log.LogInformation("Reloaded {Path}.", paths[0]);
            }

            _lastError = "";
        }
        catch (Exception e) when (FileSecrets.IsUnusable(e))
        {
            if (_lastError != e.Message && IsLoaded)
            {
                log.LogWarning("Failed to reload {Path}; keeping its previous contents: {Reason}", paths[0], e.Message);
            }

            _lastError = e.Message;
        }
        finally
        {
            Volatile.Write(ref _skips, 0);
            _refreshing.Exit();
        }
    }

    private void CountSkip(ILogger log)
    {
        if (Interlocked.Increment(ref _skips) == SkipsUntilStalled)
        {
            _lastError = "Reading it does not finish; its disk may be frozen.";
            log.LogWarning("Reading {Path} does not finish; its disk may be frozen.", paths[0]);
        }
    }
}
