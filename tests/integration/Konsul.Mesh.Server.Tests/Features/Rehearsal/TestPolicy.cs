using System.Text;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Tests.Features.Rehearsal;

/// <summary>Builds states and observed calls. JSON is written with single quotes.</summary>
internal static class TestPolicy
{
    public const string AllHttp = "{'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http'}}";

    public static string Provider(string name, string issuer = "a") =>
        $"{{'Kind':'jwt-provider','Name':'{name}','Issuer':'{issuer}','Audiences':['*'],"
        + "'JSONWebKeySet':{'Remote':{'URI':'https://idp.test/keys'}}}";

    public static string Intentions(string destination, string sources, string more = "") =>
        $"{{'Kind':'service-intentions',{Name(destination)},'Sources':[{sources}]{more}}}";

    public static string Name(string qualified) => qualified.Split('/') is [var ns, var name]
        ? $"'Namespace':'{ns}','Name':'{name}'"
        : $"'Namespace':'default','Name':'{qualified}'";

    public static MeshPolicy Policy(bool defaultAllow, params IEnumerable<string> entries) =>
        new MeshPolicy(new StateStore().View, defaultAllow).With(entries);

    public static MeshPolicy With(this MeshPolicy policy, params IEnumerable<string> entries) =>
        policy.With(entries.Select(e => Encoding.UTF8.GetBytes(e.Replace('\'', '"'))));

    public static MeshPolicy With(this MeshPolicy policy, IEnumerable<byte[]> entries) =>
        policy.With(new Proposal([.. entries.Select(e => ConfigEntryReader.ReadNew(e))], [], null));

    public static MeshPolicy With(this MeshPolicy policy, Proposal change) =>
        new(change.ApplyTo(policy.View, []), change.DefaultAllow ?? policy.DefaultAllow);

    public static MeshPolicy DefaultDeny(this MeshPolicy policy) => new(policy.View, defaultAllow: false);

    /// <param name="source">The caller.</param>
    /// <param name="destination">The callee.</param>
    /// <param name="request">"tcp", "GET /a", "GET /a/*" for a merged prefix, or "* *" for unknown requests.</param>
    public static ObservedCall Call(string source, string destination, string request) => request.Split(' ') is [var method, var path]
        ? new(source, destination, ServiceProtocol.Http, method.Trim('*'), path.TrimEnd('*'), path.EndsWith('*'),
            1, 0, default, default, true)
        : new(source, destination, ServiceProtocol.Tcp, "", "", false, 1, 0, default, default, true);

    public static List<CallChange> Compare(MeshPolicy before, MeshPolicy after, params IReadOnlyList<ObservedCall> calls) =>
        new PolicyComparison(before, after, new Observation(calls, before.View, RequestAccess.Unchecked)).Changes();

    public static Suggestion Suggest(MeshPolicy current, bool l7, params IReadOnlyList<ObservedCall> calls)
    {
        var observed = new Observation(calls, current.View, RequestAccess.Unchecked);
        var suggestion = new Suggestion(current, observed, Array.Empty<string>().ToLookup(source => source));
        foreach (var destination in observed.Calls.Keys)
            suggestion.Add(destination, l7);
        return suggestion;
    }
}
