using System.ComponentModel;
using System.Diagnostics;
using Konsul.Mesh.Injection;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Kubernetes.Cni;

/// <summary>
/// Runs this image's nft in a pod's network namespace. It goes through nsenter: a .NET thread that changed its own namespace would pass
/// that on to any pool thread that it happened to start.
/// </summary>
internal sealed class Nftables(TimeProvider time) : IPodFirewall, IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Bounds the memory when many pods start at once.</summary>
    private readonly SemaphoreSlim _slots = new(4);

    public async Task<bool> HasRulesAsync(SafeFileHandle network, CancellationToken cancellation) =>
        await RunAsync(network, $"list chain {RedirectRules.Table} incoming\n", cancellation) is null;

    public async Task ApplyAsync(SafeFileHandle network, RedirectRules rules, CancellationToken cancellation)
    {
        if (await RunAsync(network, rules.ToString(), cancellation) is { } failure)
            throw new CniException($"nft rejected the capture rules: {failure}");
    }

    public void Dispose() => _slots.Dispose();

    private static Process Start(SafeFileHandle network)
    {
        var path = $"/proc/{Environment.ProcessId}/fd/{network.DangerousGetHandle()}";
        var start = new ProcessStartInfo("nsenter", [$"--net={path}", "--", "nft", "-f", "-"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw new CniException($"cannot run nsenter: {e.Message}");
        }
    }

    private static async Task WriteInputAsync(Process nft, string script)
    {
        try
        {
            await using var input = nft.StandardInput;
            await input.WriteAsync(script);
        }
        catch (IOException)
        {
            // It has exited early, and its error output says why.
        }
    }

    /// <returns>The first line of the error output; null on success.</returns>
    private async Task<string?> RunAsync(SafeFileHandle network, string script, CancellationToken cancellation)
    {
        await _slots.WaitAsync(cancellation);
        try
        {
            using var deadline = new CancellationTokenSource(Timeout, time);
            using var nft = Start(network);
            await using var kill = deadline.Token.Register(nft.Kill);
            var output = nft.StandardOutput.BaseStream.CopyToAsync(Stream.Null, CancellationToken.None);
            var errors = nft.StandardError.ReadToEndAsync(CancellationToken.None);
            await Task.WhenAll(WriteInputAsync(nft, script), output, errors);
            await nft.WaitForExitAsync(CancellationToken.None);
            if (nft.ExitCode == 0)
                return null;
            return deadline.IsCancellationRequested ? "it timed out" : (await errors).Split('\n')[0];
        }
        finally
        {
            _slots.Release();
        }
    }
}
