using Konsul.Mesh.Contracts.Rehearsal;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>Observed calls whose outcome a change may affect.</summary>
/// <param name="Call">Without method and path if these make no difference.</param>
/// <param name="Before">Whether they are allowed now; null if undetermined.</param>
/// <param name="After">The same after the change.</param>
/// <param name="MayDeny">Whether a call that succeeds now may be denied. If not, one that is denied now may succeed.</param>
/// <param name="Reason">The deciding rule, or the missing information.</param>
internal sealed record CallChange(ObservedCall Call, bool? Before, bool? After, bool MayDeny, string Reason)
{
    public long Count => Call.Allowed + Call.Denied;

    public string Effect => (MayDeny, Before, After) switch
    {
        (MayDeny: true, _, After: false) => CallEffect.Deny,
        (MayDeny: true, _, _) => CallEffect.MayDeny,
        (MayDeny: false, Before: false, After: true) => CallEffect.Allow,
        _ => CallEffect.MayAllow,
    };

    public ChangedCalls ToChangedCalls() => new()
    {
        Source = Call.Source,
        Destination = Call.Destination,
        Protocol = ProtocolNames.Of(Call.Protocol),
        Method = Call.Method,
        Path = Call.Path,
        PathIsPrefix = Call.IsPrefix && Call.Path.Length > 0,
        Count = Count,
        FirstSeen = Call.FirstSeen,
        LastSeen = Call.LastSeen,
        Before = VerdictOf(Before),
        After = VerdictOf(After),
        Effect = Effect,
        Reason = Reason,
    };

    private static string VerdictOf(bool? isAllowed) => isAllowed switch
    {
        true => CallVerdict.Allow,
        false => CallVerdict.Deny,
        null => CallVerdict.Undetermined,
    };
}
