using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Whether an ingress gateway's JWT requirement and the destination's intentions allow a call.</summary>
/// <param name="seen">The source's calls of the last minute.</param>
internal sealed class AccessFindings(MeshFacts facts, string source, TrafficStats seen)
{
    public const string OpenAllowListFix = "To deny those requests, end the permissions with "
        + "{Action: deny, HTTP: {PathPrefix: /}}, or make the default policy deny.";

    /// <summary>Whether the permissions only allow, while what matches none of them is allowed too. They then have no effect.</summary>
    public static bool IsOpenAllowList(RequestPermissions permissions) =>
        permissions.Otherwise && permissions.Rules.Any() && permissions.Rules.All(rule => rule.Action == "allow")
        && CallPrediction.Of(new IntentionDecision(false, "", permissions), PartialRequest.Any).Verdict == true
        && CallPrediction.Of(new IntentionDecision(false, "", permissions.WithoutDefault()), PartialRequest.Any).Verdict != true;

    public Finding Gateway(IntentionPermission permission, SimulatedRequest request) => Evaluate(
        $"The JWT requirement of {source}", RequestPermissions.Of(permission), request, source,
        $"Edit the {IngressGateway.KindWord} entry of {source}.");

    /// <param name="destination">The identity whose proxies decide.</param>
    /// <param name="request">Null for a TCP connection.</param>
    public Finding Intention(string destination, IntentionDecision decision, SimulatedRequest? request)
    {
        if (!facts.Sees.IntentionsOf(destination))
            return Finding.Skipped("This token may not read the intentions of the destination's identity.");
        if (decision.Permissions == RequestPermissions.AnyRequest)
            decision = new IntentionDecision(true, decision.IntentionId);
        if (decision is { IntentionId: "", Permissions: null })
        {
            return decision.Allowed
                ? Finding.Ok($"No intention matches {source} => {destination}, and the default is allow.")
                : new PathFindings(facts).DeniedByDefault(source, destination);
        }

        var intention = facts.View.Intentions.ById(decision.IntentionId);
        var name = intention is null ? "The JWT requirement" : $"The intention {intention.SourceName} => {intention.DestinationName}";
        var edit = $"Edit the {ServiceIntentions.KindWord} entry of {intention?.DestinationName ?? destination}.";
        return decision switch
        {
            { Allowed: true } => Finding.Ok($"{name} allows it."),
            { Permissions: null } =>
                Finding.Error($"{name} denies it.", $"{facts.HowToAllow(source, destination)}."),
            _ when request is null => Finding.Error(
                $"{name} has L7 permissions, which deny TCP.", $"Give the proxies of {destination} an HTTP protocol."),
            _ => Evaluate(name, decision.Permissions, request, destination, edit),
        };
    }

    /// <summary>The external authorization of the services that a call passes: destinations, and an ingress gateway.</summary>
    public IEnumerable<Finding> External(IEnumerable<(string Service, bool IsHttp)> stops) =>
        stops.SelectMany(stop => facts.Aliases.IdentitiesOf(stop.Service).Append(stop.Service).Select(name => (Name: name, stop.IsHttp)))
            .Distinct()
            .SelectMany(stop => new ExternalCheckFindings(facts).Of(stop.Name, stop.IsHttp, seen.Flags.GetValueOrDefault("UAEX")));

    /// <param name="service">Whose proxies evaluate the permissions.</param>
    private Finding Evaluate(string name, RequestPermissions permissions, SimulatedRequest request, string service, string edit)
    {
        var query = request.Query;
        var (isAllowed, providers) = request.Authorize(permissions);
        var jwt = $"a JWT from {Finding.List(providers)}";
        var decision = query.IsExact ? OfWholeRequest() : OfPartialRequest();

        // Missing keys are fatal only to a request that is allowed because of its JWT.
        var needsKeys = isAllowed && !request.Authorize(permissions, hasKeys: false).IsAllowed;
        return Finding.Merge(providers.SelectMany(MissingKeys).Prepend(decision));

        Finding OfWholeRequest()
        {
            if (isAllowed)
                return Allowed();
            if (providers.Count == 0)
                return NoPermission();
            if (request.HasJwt)
                return Finding.Error($"{name} denies it with this JWT. It checks {jwt}.", edit);
            if (query.Jwt is null)
                return Finding.Error($"{name} denies it without {jwt}.", "Send the JWT; `--jwt` simulates one.");
            return Finding.Error(
                $"{name} denies it, because {source} removes the JWT.",
                "Set Forward in the Locations of the jwt-provider entry, and do not edit that header.");
        }

        // The user gave at most a method and a path, so the answer must hold for every request that has them.
        Finding OfPartialRequest()
        {
            var prediction = CallPrediction.Of(new IntentionDecision(false, "", permissions), request.Known);
            if (prediction.Verdict is { } isAlwaysAllowed)
                return isAlwaysAllowed ? Allowed() : NoPermission();

            var message = $"{name} allows it depending on: {string.Join(", ", prediction.Unknowns)}.";
            if (!isAllowed && providers.Count > 0)
                message += $" It denies {request.Http.Method} {request.Http.Path} without {jwt}.";
            return Undetermined(message);
        }

        Finding Allowed()
        {
            var own = new IntentionDecision(false, "", permissions.WithoutDefault());
            var byRules = query.IsExact ? request.Authorize(own.Permissions!).IsAllowed : CallPrediction.Of(own, request.Known).Verdict;
            if (byRules == true)
                return Finding.Ok($"{name} allows it.");

            var message = byRules == false
                ? $"{name} has no permission that matches the request, so the default policy allows it."
                : $"{name} denies no such request. The default policy allows those that match none of its permissions.";
            return IsOpenAllowList(permissions) ? Finding.Warning(message, OpenAllowListFix) : Finding.Ok(message);
        }

        Finding NoPermission()
        {
            var requestLine = $"{query.Method} {request.Http.Path}".Trim();
            return Finding.Error($"{name} has no permission that allows {requestLine}.", edit);
        }

        IEnumerable<Finding> MissingKeys(string provider)
        {
            var isFatal = needsKeys && provider == query.Jwt?.Provider.Name;
            var findings = new ProxyFindings(facts).Unusable(facts.ReceiversOf(service), setting => setting.JwtProvider == provider);
            return isFatal ? findings : findings.Select(finding => finding with { Status = Outcome.Warning });
        }
    }

    private Finding Undetermined(string message)
    {
        const string Fix = "Describe the request with `--method`, `--path`, `--header` and `--jwt`.";
        return seen.Denied > 0 && seen.Denied >= seen.Requests + seen.Connections
            ? Finding.Error($"{message} Every call of the last minute was denied.", Fix)
            : Finding.Warning(message, Fix);
    }
}
