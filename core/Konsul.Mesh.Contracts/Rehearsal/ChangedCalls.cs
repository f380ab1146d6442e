using System.ComponentModel.DataAnnotations;
using Konsul.Mesh.Contracts.Traffic;

namespace Konsul.Mesh.Contracts.Rehearsal;

/// <summary>Observed calls of one kind whose outcome a change may affect.</summary>
public sealed record ChangedCalls
{
    /// <summary>This is the calling service.</summary>
    public string Source { get; set; } = "";

    /// <summary>This is the called service, or `HOST:PORT` outside the mesh.</summary>
    public string Destination { get; set; } = "";

    /// <summary>The reporting proxy handled the calls as this protocol.</summary>
    [AllowedValues(CallProtocol.Auto, CallProtocol.Tcp, CallProtocol.Http, CallProtocol.Http2, CallProtocol.Grpc)]
    public string Protocol { get; set; } = "";

    /// <summary>This is the HTTP method. It is empty if it is unknown or makes no difference.</summary>
    public string Method { get; set; } = "";

    /// <summary>This is the path. It is empty if it is unknown or makes no difference.</summary>
    public string Path { get; set; } = "";

    /// <summary>This is true if the calls had various paths that start with `Path`.</summary>
    public bool PathIsPrefix { get; set; }

    /// <summary>This counts the calls.</summary>
    public long Count { get; set; }

    /// <summary>The first of the calls was seen at about this time.</summary>
    public DateTimeOffset FirstSeen { get; set; }

    /// <summary>The last of the calls was seen at about this time.</summary>
    public DateTimeOffset LastSeen { get; set; }

    /// <summary>The present intentions decide this.</summary>
    [AllowedValues(CallVerdict.Allow, CallVerdict.Deny, CallVerdict.Undetermined)]
    public string Before { get; set; } = "";

    /// <summary>The changed intentions decide this.</summary>
    [AllowedValues(CallVerdict.Allow, CallVerdict.Deny, CallVerdict.Undetermined)]
    public string After { get; set; } = "";

    /// <summary>This is what the change does to the calls.</summary>
    [AllowedValues(CallEffect.Deny, CallEffect.MayDeny, CallEffect.Allow, CallEffect.MayAllow)]
    public string Effect { get; set; } = "";

    /// <summary>This names the deciding rule, or the information that is missing.</summary>
    public string Reason { get; set; } = "";
}
