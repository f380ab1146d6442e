using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>An in-flight request that an intention change or a rejection can abort.</summary>
internal interface IActiveRequest
{
    /// <summary>The request's index in <see cref="ActiveRequests"/>, for that class's use only.</summary>
    int Slot { get; set; }

    /// <summary>Set once a traffic report has counted the request for staying open.</summary>
    bool IsOverdue { get; set; }

    /// <summary>For traffic reports.</summary>
    OpenRequest Describe();

    /// <summary>The bytes since the last call.</summary>
    ByteCounts TakeUnreportedBytes();

    bool IsAllowedBy(RequestPermissions permissions);

    /// <summary>Called only while the request is registered as active.</summary>
    void Abort(ResponseFlag reason);
}
