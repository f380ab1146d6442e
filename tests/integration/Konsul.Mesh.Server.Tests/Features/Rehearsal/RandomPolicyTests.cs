using System.Text.Json;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.Server.Features.Traffic;
using static Konsul.Mesh.Server.Tests.Features.Rehearsal.TestPolicy;

namespace Konsul.Mesh.Server.Tests.Features.Rehearsal;

/// <summary>Predictions from partial reports, against the decisions that a proxy's authorizer makes about the whole requests.</summary>
public sealed class RandomPolicyTests
{
    private const int Seeds = 150;

    private static readonly string[] Callers = ["web", "job", "prod/web"];
    private static readonly string[] Services = ["api", "prod/api"];
    private static readonly string[] Paths =
        ["/", "/a", "/a/1", "/a/2;v=1", "/A/1", "/ab", "/b/x%2F..%2F..%2Fa", "//a", "/b/caf%c3%a9", "/b/1"];
    private static readonly VerifiedJwt Token = new(JsonElement.Parse("{}"), "", default);

    private static readonly string[] Matches =
    [
        "'PathPrefix':'/'", "'PathPrefix':'/a'", "'PathPrefix':'/a/'", "'PathExact':'/a/1'", "'PathPrefix':'/b/café'", "'Methods':['GET']",
        "'PathPrefix':'/b/','Methods':['GET','POST']", "'Header':[{'Name':'x-role','Exact':'ops'}]",
        "'PathPrefix':'/a','Header':[{'Name':'x-role','Present':true,'Invert':true}]",
    ];

    private static readonly string[] Patterns = ["'PathRegex':'/a/.*'", "'PathRegex':'/ab?'", "'PathRegex':'/a|/b/1'"];

    [Fact]
    public void Changes_RandomPolicies_AgreeWithEnforcement()
    {
        var effects = new HashSet<string>();
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var before = RandomPolicy(random);
            var after = before.With(RandomEntries(random)).With(new Proposal([], random.Next(4) == 0 ? ["api"] : [], random.Next(2) == 0));
            for (var i = 0; i < 30; i++)
            {
                var request = RandomRequest(random);
                var (was, will) = (Enforce(before, request), Enforce(after, request));
                var change = Compare(before, after, Report(random, request, was)).SingleOrDefault();

                var what = $"seed {seed}: {request} is {was} and then {will}, but predicted {change}";
                Assert.True(was == will || change is not null, what);
                Assert.True(!was || will || change!.MayDeny, what);
                Assert.True((change?.Before ?? was) == was && (change?.After ?? will) == will, what);
                effects.Add(change?.Effect ?? "");
            }
        }

        Assert.Equal(["", "allow", "deny", "may-allow", "may-deny"], effects.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Suggest_RandomPolicies_KeepsWhatSucceedsAndAllowsNothingNew()
    {
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var current = RandomPolicy(random);
            var requests = Enumerable.Range(0, 8).Select(_ => RandomRequest(random)).ToList();
            var calls = requests.ConvertAll(r => Report(random, r, Enforce(current, r)));

            var applied = current.With(Suggest(current, l7: seed % 2 == 0, calls).Entries);

            var strict = applied.DefaultDeny();
            Assert.True(Compare(current, strict, calls) is [], $"seed {seed}: {string.Join('\n', Compare(current, strict, calls))}");
            Assert.All(requests, r => Assert.True(Enforce(current, r) == Enforce(strict, r), $"seed {seed}: {r} changed"));
            Assert.All(
                Enumerable.Range(0, 100).Select(_ => RandomRequest(random)).Where(r => !Enforce(current, r)),
                r => Assert.False(Enforce(applied, r) || Enforce(strict, r), $"seed {seed}: {r} is newly allowed"));
        }
    }

    [Fact]
    public void Suggest_AnySourceOrPermissionRemoved_DeniesAnObservedCall()
    {
        for (var seed = 0; seed < 30; seed++)
        {
            var random = new Random(seed);
            var current = Policy(true, AllHttp, Intentions("api", "{'Name':'*','Action':'allow'},{'Name':'retired','Action':'allow'}"));
            var requests = Enumerable.Range(0, 8).Select(_ => RandomRequest(random)).Where(r => r.Path is "/" or "/a" or "/a/1" or "");
            var calls = requests.Select(r => Call(r.Source, r.Destination, r.Path.Length == 0 ? "tcp" : $"{r.Method} {r.Path}")).ToList();
            var entries = Suggest(current, l7: seed % 2 == 0, calls).Entries;
            var strict = current.With(entries).DefaultDeny();

            foreach (var entry in entries.Select(e => (ServiceIntentions)ConfigEntryReader.Read(e)))
            {
                var smaller = entry.Sources.SelectMany(source => source.Permissions
                    .Select(p => entry.Sources.Replace(source, source with { Permissions = source.Permissions.Remove(p) }))
                    .Append(entry.Sources.Remove(source)));
                Assert.All(smaller, sources => Assert.Contains(
                    Compare(strict, strict.With(new Proposal([entry with { Sources = sources }], [], null)), calls),
                    c => c.Effect == "deny"));
            }
        }
    }

    [Fact]
    public void Suggest_AllowsAnUnobservedRequest_SaysSo()
    {
        var noted = 0;
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var (current, seen) = (RandomPolicy(random), RandomRequest(random));
            var suggestion = Suggest(current, l7: true, Report(random, seen, Enforce(current, seen)));
            var strict = current.With(suggestion.Entries).DefaultDeny();
            var excess = Enumerable.Range(0, 100).Select(_ => RandomRequest(random) with { Destination = seen.Destination })
                .FirstOrDefault(r => (r.Source, r.Method, r.Path) != (seen.Source, seen.Method, seen.Path) && Enforce(strict, r));

            if (suggestion.Entries.Count > 0 && excess is not null)
            {
                Assert.True(suggestion.Notes.Count > 0, $"seed {seed}: after {seen}, {excess} is allowed without a note");
                noted++;
            }
        }

        Assert.InRange(noted, 10, Seeds);
    }

    private static bool Enforce(MeshPolicy policy, Request request)
    {
        var decision = policy.For(request.Destination).Decide(request.Source);
        return decision.Allowed || (request.Path.Length > 0 && decision.Permissions?.Allow(
            new PermissionRequest(request.Method, PathReadings.Decoded(request.Path))
            {
                Tokens = provider => provider == request.Provider ? new TokenReading(Token, IsPresent: true) : default,
                LoadHeaders = judged =>
                    Array.ForEach(request.Roles.Split(' ', StringSplitOptions.RemoveEmptyEntries), r => judged.AddHeader("x-role", r)),
            }) == true);
    }

    /// <summary>The request as it may be reported: exactly, merged, or by its source alone.</summary>
    private static ObservedCall Report(Random random, Request request, bool isAllowed)
    {
        var call = Call(request.Source, request.Destination, request.Path.Length == 0 ? "tcp" : $"{request.Method} {request.Path}");
        var parent = request.Path[..(request.Path.LastIndexOf('/') + 1)];
        parent = PathReadings.Decoded(request.Path).All(path => path.StartsWith(parent, StringComparison.Ordinal)) ? parent : "/";
        call = call with { Allowed = isAllowed ? 1 : 0, Denied = isAllowed ? 0 : 1 };
        return call.Protocol == ServiceProtocol.Tcp ? call : random.Next(8) switch
        {
            0 => call with { Path = parent, IsPrefix = true },
            1 => call with { Method = "", Path = parent, IsPrefix = true },
            2 => call with { Method = "", Path = "", IsPrefix = true, ReportedByDestination = false },
            _ => call,
        };
    }

    private static Request RandomRequest(Random random) => new(
        Pick(random, Callers), Pick(random, Services), Pick(random, "GET", "POST", "PURGE"), random.Next(8) == 0 ? "" : Pick(random, Paths),
        Pick(random, "", "ops", "dev", "ops dev"), Pick(random, "", "one", "two"));

    private static MeshPolicy RandomPolicy(Random random) =>
        Policy(random.Next(2) == 0, AllHttp, Provider("one"), Provider("two")).With(RandomEntries(random));

    private static List<string> RandomEntries(Random random) =>
    [
        .. from destination in (string[])[.. Services, "*", "prod/*", "*/*"]
           where random.Next(destination.EndsWith('*') ? 4 : 2) == 0
           let sources = ((string[])[.. Callers, "*", "prod/*", "*/*"]).OrderBy(_ => random.Next()).Take(random.Next(1, 4))
           select Intentions(
               destination,
               string.Join(',', sources.Select(source => destination.EndsWith('*') || random.Next(2) == 0
                   ? $"{{{Name(source)},'Action':'{Pick(random, "allow", "allow", "deny")}'}}"
                   : $"{{{Name(source)},'Permissions':[{Permissions(random)}]}}")),
               Jwt(random)),
    ];

    // Patterns are rare because they are slow to compile.
    private static string Match(Random random) => Pick(random, random.Next(12) == 0 ? Patterns : Matches);

    private static string Permissions(Random random) => string.Join(',', Enumerable.Range(0, random.Next(1, 4)).Select(_ =>
        $"{{'Action':'{Pick(random, "allow", "deny")}','HTTP':{{{Match(random)}}}{Jwt(random)}}}"));

    private static string Jwt(Random random) =>
        random.Next(5) == 0 ? $",'JWT':{{'Providers':[{{'Name':'{Pick(random, "one", "two")}'}}]}}" : "";

    private static string Pick(Random random, params string[] items) => items[random.Next(items.Length)];

    /// <summary>A TCP connection if <paramref name="Path"/> is empty.</summary>
    private sealed record Request(string Source, string Destination, string Method, string Path, string Roles, string Provider);
}
