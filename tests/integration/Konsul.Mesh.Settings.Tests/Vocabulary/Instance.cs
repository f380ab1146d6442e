using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>An app that a row can register: an instance of the called service api, or of the alternative service alt.</summary>
/// <param name="Id">The name of its node and its proxy, and its <c>Service.Meta.id</c>.</param>
internal sealed record Instance(string Id, string Service)
{
    /// <summary>The only instance of a row that names none, and the only one in the caller's zone.</summary>
    public static Instance FirstApi { get; } = new("first", "api") { IsInCallersZone = true };

    /// <summary>It takes calls, although its health check has a warning.</summary>
    public static Instance SecondApi { get; } = new("second", "api") { Health = CheckStatus.Warning };

    /// <summary>Behind a terminating gateway it has a host name. With TLS, it requires a client certificate.</summary>
    public static Instance ThirdApi { get; } = new("third", "api");

    public static Instance CriticalApi { get; } = new("critical", "api") { Health = CheckStatus.Critical };

    /// <summary>In dc2 and behind a sidecar, wherever the cell puts the other instances.</summary>
    public static Instance ApiInDc2 { get; } = new("remote", "api");

    public static Instance LightAlt { get; } = new("light", "alt");

    public static Instance HeavyAlt { get; } = new("heavy", "alt") { Weight = 3 };

    public static IReadOnlyList<Instance> All { get; } = [FirstApi, SecondApi, ThirdApi, CriticalApi, ApiInDc2, LightAlt, HeavyAlt];

    public CheckStatus Health { get; private init; } = CheckStatus.Passing;

    /// <summary>Its weight in the catalog.</summary>
    public int Weight { get; private init; } = 1;

    public bool IsInCallersZone { get; private init; }

    public override string ToString() => Id;
}
