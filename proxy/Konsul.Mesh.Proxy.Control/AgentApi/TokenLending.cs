namespace Konsul.Mesh.Proxy.Control.AgentApi;

/// <summary>For which requests without a token an agent API uses one that it holds.</summary>
internal enum TokenLending
{
    None,

    /// <summary>Those in the list of <see cref="LentRoutes"/>.</summary>
    Basic,

    /// <summary>For a network in which only the app can call.</summary>
    All,
}
