using System.Net;
using System.Security.Cryptography;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

internal static class AttachedRules
{
    public static AttachedListeners Check(AttachedListeners entry)
    {
        Parent(entry.Parent);
        var (names, hosts, isTls) = (new HashSet<string>(), new HashSet<(int, string)>(), new Dictionary<int, bool>());
        var listenersByPort = entry.Listeners.CountBy(listener => listener.Port).ToDictionary();
        foreach (var (i, listener) in entry.Listeners.Index())
        {
            var (at, port, usesTls) = ($"Listeners[{i}]", listener.Port, listener.IsTls());
            Rule.Require(listener.Name.Length > 0 && names.Add(listener.Name), $"{at}.Name", $"{at}.Name must be set and unique");
            Rule.Port($"{at}.Port", port, required: true);
            Rule.OneOf($"{at}.Protocol", listener.Protocol, "http", "tls", "tcp");
            Rule.Require(hosts.Add((port, listener.Hostname)), at, $"{at} has the Port and Hostname of another listener");
            Rule.Require(isTls.TryAdd(port, usesTls) || isTls[port] == usesTls, at, $"{at}: port {port} has both TLS and plaintext");
            var isAloneAndPlain = listenersByPort[port] == 1 && listener is { Hostname: "", CertFiles.IsEmpty: true };
            Rule.Require(
                listener.Protocol != "tcp" || isAloneAndPlain, at, $"{at}: tcp needs a port of its own, without Hostname and CertFiles");
            Rule.Require(
                listener.ClientCaFile.Length == 0 || !listener.CertFiles.IsEmpty, $"{at}.ClientCAFile",
                $"{at}.ClientCAFile requires CertFiles");
            if (listener.Hostname.Length > 0)
                Hostname($"{at}.Hostname", listener.Hostname);
        }

        return entry;
    }

    public static AttachedRoute Check(AttachedRoute entry)
    {
        Parent(entry.Parent);
        Rule.Require(
            entry.Rules.Length is > 0 and <= RouterRules.MaxRoutes, "Rules", $"Rules must have 1 to {RouterRules.MaxRoutes} entries");
        Rule.Require(!entry.Listeners.IsEmpty || entry.Hostnames.IsEmpty, "Hostnames", "Hostnames requires Listeners");
        Rule.Require(!entry.Listeners.IsEmpty || entry.Backends.IsEmpty, "Backends", "Backends requires Listeners");
        foreach (var (i, host) in entry.Hostnames.Index())
            Hostname($"Hostnames[{i}]", host);
        foreach (var (i, rule) in entry.Rules.Index())
        {
            Check($"Rules[{i}]", rule);
            Rule.Require(!entry.Listeners.IsEmpty || rule.Edge is null, $"Rules[{i}].Edge", $"Rules[{i}].Edge requires Listeners");
        }

        foreach (var (i, backend) in entry.Backends.Index())
        {
            var at = $"Backends[{i}]";
            Rule.Require(entry.Services().Contains(backend.Service), $"{at}.Service", $"{at}.Service is in no rule");
            Rule.Require(
                backend.Addresses.All(a => IPEndPoint.TryParse(a, out var parsed) && parsed.Port > 0),
                $"{at}.Addresses", $"{at}.Addresses must be IP:PORT pairs");
            if (backend.Tls is { } tls)
                Check($"{at}.TLS", tls);
        }

        return entry;
    }

    private static void Check(string at, BackendTls tls)
    {
        Rule.Require(Names.IsHostName(tls.Hostname), $"{at}.Hostname", $"{at}.Hostname must be a host name");
        Rule.Require(
            tls.CaCertificates.Length == 0 || PemEncoding.TryFind(tls.CaCertificates.TrimStart('\uFEFF'), out _),
            $"{at}.CACertificates", $"{at}.CACertificates must be in PEM");
        var areNames = tls.SubjectAltNames.All(name => name.Length > 0 && name.All(c => c is > ' ' and <= '~'));
        Rule.Require(areNames, $"{at}.SubjectAltNames", $"{at}.SubjectAltNames must be host names or URIs");
    }

    private static void Check(string at, AttachedRule rule)
    {
        const string NoSubsets = "name a service whose resolver selects the subset";
        var route = rule.Route ?? new();

        // The Gateway API allows a redirect to the same URL.
        var isSameUrl = route.Redirect is { Scheme: "", Host: "", Port: 0, Path: "", PathPrefix: "" };
        RouterRules.Route($"{at}.Route", isSameUrl ? route with { Redirect = route.Redirect! with { Path = "/" } } : route);
        SupportedSettings.Reject(route.Destination is { Service: not "" }, $"{at}.Route.Destination.Service", "use Splits");
        SupportedSettings.Reject(route.Destination is { ServiceSubset: not "" }, $"{at}.Route.Destination.ServiceSubset", NoSubsets);
        SupportedSettings.Reject(route.Mirror is { ServiceSubset: not "" }, $"{at}.Route.Mirror.ServiceSubset", NoSubsets);
        foreach (var (i, mirror) in route.Mirrors.Index())
            SupportedSettings.Reject(mirror.ServiceSubset.Length > 0, $"{at}.Route.Mirrors[{i}].ServiceSubset", NoSubsets);
        EdgeRules.Policy($"{at}.Edge", rule.Edge);
        Rule.Require(
            route is { Redirect: null, Response: null } ? rule.Splits.Any(s => s.Weight > 0) : rule.Splits.IsEmpty,
            $"{at}.Splits", $"{at} must have exactly one of Splits with a Weight, Route.Redirect and Route.Response");
        foreach (var (i, split) in rule.Splits.Index())
        {
            var path = $"{at}.Splits[{i}]";
            Rule.Percent($"{path}.Weight", split.Weight);
            Rule.Reference($"{path}.Service", split.Service);
            SupportedSettings.Reject(split.ServiceSubset.Length > 0, $"{path}.ServiceSubset", NoSubsets);
            Rule.Modifiers($"{path}.RequestHeaders", split.RequestHeaders);
            Rule.Modifiers($"{path}.ResponseHeaders", split.ResponseHeaders);
        }
    }

    private static void Parent(ParentReference? parent)
    {
        Rule.Reference("Parent.Service", parent?.Service ?? "");
        Rule.Service("Parent.Datacenter", parent!.Datacenter);
        if (parent.Cluster.Length > 0)
            Rule.Service("Parent.Cluster", parent.Cluster);
    }

    private static void Hostname(string at, string host) => Rule.Require(
        HostPatterns.IsValid(host), at, $"{at} \"{DisplayText.Of(host)}\" must be a lowercase host name, which may start with \"*.\"");
}
