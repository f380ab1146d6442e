using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;

namespace FrameworkTests;

/// <summary>Does what Blazor's script does in a browser, up to the first render.</summary>
public static class BlazorCircuit
{
    /// <param name="page">The prerendered page, whose comments describe its interactive component.</param>
    /// <returns>The component's text in the circuit's first batch.</returns>
    public static async Task<string> RenderAsync(Uri site, string page)
    {
        var builder = new HubConnectionBuilder().WithUrl(new Uri(site, "/_blazor"));
        builder.Services.AddSingleton<IHubProtocol, BlazorPack>();
        await using var hub = builder.Build();
        var rendered = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        hub.On<long, byte[]>("JS.RenderBatch", (_, batch) => rendered.TrySetResult(Encoding.UTF8.GetString(batch)));
        hub.On<string>("JS.Error", error => rendered.TrySetException(new InvalidOperationException(error)));
        await hub.StartAsync();

        var marker = Regex.Match(page, "<!--Blazor:(.*?)-->").Groups[1].Value;
        await hub.InvokeAsync<string>("StartCircuit", $"{site}", $"{site}counter", $"[{marker}]", "");
        return Regex.Match(await rendered.Task.WaitAsync(TimeSpan.FromMinutes(1)), "Interactive: (True|False)").Value;
    }

    /// <summary>MessagePack under Blazor's name.</summary>
    private sealed class BlazorPack : IHubProtocol
    {
        private readonly MessagePackHubProtocol _inner = new();

        public string Name => "blazorpack";

        public int Version => 1;

        public TransferFormat TransferFormat => TransferFormat.Binary;

        public bool IsVersionSupported(int version) => version == Version;

        public bool TryParseMessage(ref ReadOnlySequence<byte> input, IInvocationBinder binder, [NotNullWhen(true)] out HubMessage? message)
            => _inner.TryParseMessage(ref input, binder, out message);

        public void WriteMessage(HubMessage message, IBufferWriter<byte> output) => _inner.WriteMessage(message, output);

        public ReadOnlyMemory<byte> GetMessageBytes(HubMessage message) => _inner.GetMessageBytes(message);
    }
}
