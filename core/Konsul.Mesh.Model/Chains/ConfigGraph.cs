using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.Chains;

/// <summary>Cross-entry validation. Runs on a set that already includes the change, which is rejected on failure.</summary>
public static class ConfigGraph
{
    /// <summary>Checks everything that a change of one entry, its removal included, may have broken.</summary>
    /// <returns>The error, or null if valid.</returns>
    public static string? Problem(IConfigEntrySet entries, string kind, string name) => Problem(entries, kind, name, out _);

    /// <inheritdoc cref="Problem(IConfigEntrySet, string, string)"/>
    /// <param name="isProtocolMismatch">Whether the error is a chain that leads to services of different protocols.</param>
    public static string? Problem(IConfigEntrySet entries, string kind, string name, out bool isProtocolMismatch)
    {
        isProtocolMismatch = false;
        try
        {
            return kind switch
            {
                ProxyDefaults.KindWord => Permissive(entries, entries.ProxyDefaults()?.MutualTlsMode) ?? CheckAll(entries),
                ServiceDefaults.KindWord =>
                    Permissive(entries, entries.Defaults(name)?.MutualTlsMode) ?? CheckDependents(entries, name),
                ServiceRouter.KindWord or ServiceSplitter.KindWord or ServiceResolver.KindWord => CheckDependents(entries, name),
                ServiceIntentions.KindWord => entries.Find(kind, name) is ServiceIntentions i ? OfIntentions(entries, i) : null,
                JwtProvider.KindWord => First(entries.OfKind(ServiceIntentions.KindWord), e => OfIntentions(entries, (ServiceIntentions)e))
                    ?? First(entries.OfKind(IngressGateway.KindWord), e => OfGateway(entries, (IngressGateway)e)),
                IngressGateway.KindWord => entries.Find(kind, name) is IngressGateway g ? OfGateway(entries, g) : null,
                _ => null,
            };
        }
        catch (ChainException e)
        {
            isProtocolMismatch = e.IsProtocolMismatch;
            return e.Message;
        }
    }

    /// <summary>Checks a whole set.</summary>
    public static string? Problem(IConfigEntrySet entries)
    {
        try
        {
            return CheckAll(entries);
        }
        catch (ChainException e)
        {
            return e.Message;
        }
    }

    private static string? CheckAll(IConfigEntrySet entries)
    {
        foreach (var service in Chained(entries))
        {
            Compile(entries, service);
        }

        return First(entries.OfKind(ServiceIntentions.KindWord), e => OfIntentions(entries, (ServiceIntentions)e))
            ?? First(entries.OfKind(IngressGateway.KindWord), e => OfGateway(entries, (IngressGateway)e))
            ?? First(entries.OfKind(ServiceDefaults.KindWord), e => Permissive(entries, ((ServiceDefaults)e).MutualTlsMode));
    }

    /// <summary>The chains that touch a service, and what else depends on its protocol.</summary>
    private static string? CheckDependents(IConfigEntrySet entries, string name)
    {
        foreach (var service in Callers(entries, name))
        {
            Compile(entries, service);
        }

        if (entries.Find(ServiceIntentions.KindWord, name) is ServiceIntentions intentions && OfIntentions(entries, intentions) is { } problem)
        {
            return problem;
        }

        return First(
            entries.OfKind(IngressGateway.KindWord).Cast<IngressGateway>().Where(g => g.Listeners.Any(l => l.Services.Any(s => s.Name == name))),
            e => OfGateway(entries, (IngressGateway)e));
    }

    private static void Compile(IConfigEntrySet entries, string service) =>
        ChainCompiler.Compile(entries, new ChainRequest { Service = service, Datacenter = "dc" });

    private static SortedSet<string> Chained(IConfigEntrySet entries) =>
        new(ConfigLinks.Kinds.SelectMany(entries.OfKind).Select(e => e.Name), StringComparer.Ordinal);

    /// <summary>A service and all services whose entries reference it, transitively.</summary>
    private static SortedSet<string> Callers(IConfigEntrySet entries, string service)
    {
        var found = new SortedSet<string>(StringComparer.Ordinal) { service };
        var open = new Stack<string>([service]);
        while (open.TryPop(out var next))
        {
            foreach (var caller in entries.LinkedFrom(next).Where(found.Add))
            {
                open.Push(caller);
            }
        }

        return found;
    }

    private static string? OfIntentions(IConfigEntrySet entries, ServiceIntentions intentions)
    {
        var jwts = intentions.Sources.SelectMany(s => s.Permissions).Select(p => p.Jwt).Append(intentions.Jwt).OfType<IntentionJwt>().ToList();
        if (Unknown(entries, jwts.SelectMany(j => j.Providers).Select(p => p.Name)) is { } unknown)
        {
            return $"service-intentions \"{intentions.Name}\" references JWT provider \"{unknown}\", which does not exist";
        }

        var onRequests = jwts.Count > 0 || intentions.Sources.Any(s => s.Permissions.Length > 0);
        var protocol = onRequests ? entries.ProtocolOf(intentions.Name) : "";
        return onRequests && !ConfigEntrySets.IsHttpLike(protocol)
            ? $"service \"{intentions.Name}\" has protocol \"{protocol}\", which is incompatible with L7 intention permissions"
                + (Intention.IsWildcard(intentions.Name) ? "" : ConfigEntrySets.ProtocolHint(intentions.Name))
            : null;
    }

    private static string? Unknown(IConfigEntrySet entries, IEnumerable<string> providers) =>
        providers.FirstOrDefault(p => entries.Find(JwtProvider.KindWord, p) is null);

    private static string? OfGateway(IConfigEntrySet entries, IngressGateway gateway)
    {
        if (Unknown(entries, gateway.TokenProviders()) is { } unknown)
        {
            return $"ingress-gateway \"{gateway.Name}\" references JWT provider \"{unknown}\", which does not exist";
        }

        foreach (var listener in gateway.Listeners.Where(l => ConfigEntrySets.IsHttpLike(l.Protocol)))
        {
            foreach (var service in listener.Services.Where(s => !Intention.IsWildcard(s.Name)))
            {
                var protocol = entries.ProtocolOf(service.Name);
                if (protocol != listener.Protocol)
                {
                    return $"service \"{service.Name}\" has protocol \"{protocol}\", which is incompatible with the protocol \"{listener.Protocol}\""
                        + $" of the listener on port {listener.Port} of ingress-gateway \"{gateway.Name}\""
                        + ConfigEntrySets.ProtocolHint(service.Name, listener.Protocol);
                }
            }
        }

        return null;
    }

    private static string? Permissive(IConfigEntrySet entries, string? mode) =>
        mode == "permissive" && entries.Find(MeshConfig.KindWord, "mesh") is not MeshConfig { AllowEnablingPermissiveMutualTls: true }
            ? "cannot set MutualTLSMode=permissive because AllowEnablingPermissiveMutualTLS=false in the mesh config entry"
            : null;

    private static string? First(IEnumerable<ConfigEntry> entries, Func<ConfigEntry, string?> problem) =>
        entries.Select(problem).FirstOrDefault(p => p is not null);
}
