using System.Net.Security;
using System.Security.Authentication;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>A condition on the reply to one call.</summary>
internal sealed record Outcome(string Description, Func<Reply, bool> Holds)
{
    private const string SiteSubject = "CN=site";

    public static Outcome ServedByAnyInstance { get; } =
        new("served by an instance", reply => Instance.All.Any(instance => instance.Id == reply.Result));

    /// <summary>The connection was refused, or it ended without a reply.</summary>
    public static Outcome ConnectionClosed { get; } = Result(Reply.Closed);

    /// <summary>Nothing had arrived when the caller gave up.</summary>
    public static Outcome NoReplyYet { get; } = Result(Reply.Pending);

    /// <summary>The certificate of <c>$certFile</c> and <c>$bundleFile</c>.</summary>
    public static Outcome SiteCertificate { get; } = new("the site's certificate", reply => reply.Tls?.CertificateSubject == SiteSubject);

    public static Outcome MeshCertificate { get; } =
        new("the gateway's own certificate", reply => reply.Tls is { CertificateSubject: not SiteSubject });

    public static Outcome ServedBy(Instance instance) => new($"served by {instance}", reply => reply.Result == instance.Id);

    /// <summary>A response that no instance served. For gRPC, the status stands for the gRPC status that it maps to.</summary>
    public static Outcome Status(int status) => Result($"{status}");

    public static Outcome Body(string text) => new($"the body '{text}'", reply => reply.Body == text);

    public static Outcome ResponseHeader(string name, string value) =>
        new($"{name}: {value}", reply => reply.Headers.GetValueOrDefault(name) == value);

    /// <summary>The values in this order, in one header line or in several.</summary>
    public static Outcome ResponseHeaderValues(string name, params string[] values) =>
        ResponseHeaderMatching(name, string.Join(", ?", values.Select(Regex.Escape)));

    /// <param name="pattern">A regular expression for the whole value.</param>
    public static Outcome ResponseHeaderMatching(string name, string pattern) =>
        new($"{name} matching {pattern}", reply => reply.Headers.TryGetValue(name, out var value) && Regex.IsMatch(value, $"^{pattern}$"));

    public static Outcome NoResponseHeader(string name) => new($"no {name}", reply => !reply.Headers.ContainsKey(name));

    /// <summary>The path and the query.</summary>
    public static Outcome AppSeesTarget(string target) => AppSeesHeader("path", target);

    public static Outcome AppSeesHeader(string name, string value) => ResponseHeader(Reply.EchoPrefix + name, value);

    /// <inheritdoc cref="ResponseHeaderValues"/>
    public static Outcome AppSeesHeaderValues(string name, params string[] values) => ResponseHeaderValues(Reply.EchoPrefix + name, values);

    /// <inheritdoc cref="ResponseHeaderMatching"/>
    public static Outcome AppSeesHeaderMatching(string name, string pattern) => ResponseHeaderMatching(Reply.EchoPrefix + name, pattern);

    public static Outcome AppSeesNoHeader(string name) => NoResponseHeader(Reply.EchoPrefix + name);

    public static Outcome TlsVersion(SslProtocols version) => new($"{version}", reply => reply.Tls?.Version == version);

    public static Outcome CipherSuite(TlsCipherSuite suite) => new($"{suite}", reply => reply.Tls?.CipherSuite == suite);

    public static Outcome AllOf(params Outcome[] outcomes) =>
        new(string.Join(" and ", outcomes.AsEnumerable()), reply => outcomes.All(outcome => outcome.Holds(reply)));

    public Outcome Or(Outcome other) => new($"({this} or {other})", reply => Holds(reply) || other.Holds(reply));

    public override string ToString() => Description;

    private static Outcome Result(string result) => new(result, reply => reply.Result == result);
}
