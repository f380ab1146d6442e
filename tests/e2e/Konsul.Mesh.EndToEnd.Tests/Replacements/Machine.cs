using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>The programs on one host of a <see cref="ReplacedMesh"/>.</summary>
/// <param name="Name">Its node in the catalog.</param>
/// <param name="Host">Stands for its address, which a later machine may get.</param>
internal sealed record Machine(Role Role, string Datacenter, string Name, string Host)
{
    public const string App = "app";
    public const string Agent = "agent";
    public const string Server = "server";
    public const string Gateway = "gateway";

    /// <summary>By the constants above, and sidecars by their service.</summary>
    public Dictionary<string, ProgramProcess> Programs { get; } = [];

    /// <summary>In the order in which a host starts them, which is the reverse of that in which it stops them.</summary>
    public string[] Units => Role switch
    {
        Role.Server => [Server],
        Role.Instance => [App, Agent, "api", "db"],
        Role.Caller => [App, Name],
        _ => [Gateway],
    };

    public Task StopAsync(string unit, Signal signal)
    {
        Programs[unit].ThrowIfEnded();
        Programs[unit].Send(signal);
        return Programs[unit].WaitForExitAsync();
    }

    public override string ToString() => Name;
}
