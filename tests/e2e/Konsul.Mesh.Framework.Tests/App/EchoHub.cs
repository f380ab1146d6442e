using Microsoft.AspNetCore.SignalR;

namespace App;

public sealed class EchoHub : Hub
{
    public string Echo(string text) => $"{text} {Context.GetHttpContext()!.Request.Headers.Authorization}".Trim();
}
