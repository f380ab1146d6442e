using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>An in-flight request that an intention change can abort.</summary>
internal interface IActiveRequest
{
    /// <summary>Where <see cref="ActiveRequests"/> keeps it; nobody else's affair.</summary>
    int Slot { get; set; }

    /// <summary>For traffic reports. <c>Started</c> is a timestamp.</summary>
    (IRequestView Request, long Started, bool IsGrpc) Describe();

    bool IsAllowedBy(RequestPermissions permissions);

    /// <summary>Ends it. Called only between its entering and its leaving.</summary>
    void Abort();
}
