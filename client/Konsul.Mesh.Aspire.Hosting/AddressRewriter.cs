using System.Globalization;
using System.Text.RegularExpressions;
using Aspire.Hosting.ApplicationModel;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// Leads a member's references through the mesh. Aspire keeps environment variables and arguments as expressions until a resource starts.
/// After all other callbacks have run, this class replaces the endpoints of other members in them: with the service's name if the caller
/// uses the library and the calls are HTTP, and else with an upstream port.
/// </summary>
/// <param name="caller">The member whose variables and arguments are rewritten.</param>
/// <param name="graph">The mesh.</param>
/// <param name="upstreams">The caller's upstream ports; null when publishing.</param>
internal sealed partial class AddressRewriter(MeshMember caller, CallGraph graph, Upstreams? upstreams)
{
    /// <summary>The resources whose connection strings are being rewritten. Aspire may evaluate several replicas at once.</summary>
    private static readonly ThreadLocal<HashSet<IResourceWithConnectionString>> Open = new(() => []);

    public void Install()
    {
        caller.Resource.Annotations.Add(new EnvironmentCallbackAnnotation(variables =>
        {
            foreach (var (name, value) in variables.ToList())
            {
                variables[name] = Rewrite(value, isDiscovery: name.StartsWith("services__", StringComparison.Ordinal));
            }
        }));
        caller.Resource.Annotations.Add(new CommandLineArgsCallbackAnnotation(arguments =>
        {
            for (var i = 0; i < arguments.Count; i++)
            {
                arguments[i] = Rewrite(arguments[i]);
            }
        }));
    }

    /// <returns>The same object if it names no endpoint of another member.</returns>
    private object Rewrite(object value, bool isDiscovery = false)
    {
        var rewritten = value switch
        {
            EndpointReference endpoint => Replace(endpoint, EndpointProperty.Url, isDiscovery),
            EndpointReferenceExpression part => Replace(part.Endpoint, part.Property, isDiscovery),
            ReferenceExpression { IsConditional: true } choice => RewriteBranches(choice),
            ReferenceExpression expression => RewriteParts(expression),
            ConnectionStringReference reference => RewriteConnectionString(reference.Resource),
            IResourceWithConnectionString resource => RewriteConnectionString(resource),
            _ => null,
        };
        return rewritten ?? value;
    }

    /// <summary>A connection string that comes from the configuration is an expression that consists of its own resource.</summary>
    private ReferenceExpression? RewriteConnectionString(IResourceWithConnectionString resource)
    {
        var open = Open.Value!;
        if (!open.Add(resource))
        {
            return null;
        }

        try
        {
            return RewriteIfChanged(resource.ConnectionStringExpression);
        }
        finally
        {
            open.Remove(resource);
        }
    }

    private ReferenceExpression? RewriteIfChanged(ReferenceExpression expression)
    {
        var rewritten = (ReferenceExpression)Rewrite(expression);
        return rewritten == expression ? null : rewritten;
    }

    private ReferenceExpression? RewriteBranches(ReferenceExpression choice)
    {
        var whenTrue = RewriteIfChanged(choice.WhenTrue!);
        var whenFalse = RewriteIfChanged(choice.WhenFalse!);
        return whenTrue is null && whenFalse is null
            ? null
            : ReferenceExpression.CreateConditional(
                choice.Condition!, choice.MatchValue!, whenTrue ?? choice.WhenTrue!, whenFalse ?? choice.WhenFalse!);
    }

    private ReferenceExpression? RewriteParts(ReferenceExpression expression)
    {
        var parts = expression.ValueProviders.Select(part => Rewrite(part)).ToList();
        if (parts.SequenceEqual(expression.ValueProviders))
        {
            return null;
        }

        var result = new ReferenceExpressionBuilder();
        var copied = 0;
        foreach (var placeholder in FormatToken().Matches(expression.Format).Where(token => token.Groups["index"].Success))
        {
            var index = int.Parse(placeholder.Groups["index"].Value, CultureInfo.InvariantCulture);
            result.AppendLiteral(expression.Format[copied..placeholder.Index]);
            result.AppendValueProvider(parts[index], expression.StringFormats[index]);
            copied = placeholder.Index + placeholder.Length;
        }

        result.AppendLiteral(expression.Format[copied..]);
        return result.Build();
    }

    /// <summary>A member's own endpoints tell it where to listen, so they stay, unless it discovers itself as a service.</summary>
    private ReferenceExpression? Replace(EndpointReference endpoint, EndpointProperty property, bool isDiscovery)
    {
        var destination = graph.Members.FirstOrDefault(member => member.Serves(endpoint));
        if (destination is null || (destination == caller && !isDiscovery))
        {
            return null;
        }

        if (caller.UsesLibrary && destination.SpeaksHttp)
        {
            return ByName(destination.Service, endpoint.Scheme, property);
        }

        // An upstream port takes HTTP in plaintext, even if the destination's endpoint is HTTPS.
        var scheme = destination.SpeaksHttp ? "http" : endpoint.Scheme;
        return upstreams?.PortOf(destination) is { } port ? ByPort(port, scheme, property) : null;
    }

    private static ReferenceExpression? ByName(string service, string scheme, EndpointProperty property)
    {
        var port = scheme == "https" ? "443" : "80";
        return property switch
        {
            EndpointProperty.Url => ReferenceExpression.Create($"{scheme}://{service}"),
            EndpointProperty.Host or EndpointProperty.IPV4Host => ReferenceExpression.Create($"{service}"),
            EndpointProperty.Port or EndpointProperty.TargetPort => ReferenceExpression.Create($"{port}"),
            EndpointProperty.HostAndPort => ReferenceExpression.Create($"{service}:{port}"),
            _ => null,
        };
    }

    private static ReferenceExpression? ByPort(EndpointReferenceExpression port, string scheme, EndpointProperty property)
    {
        // An app that does its own TLS has a certificate for localhost.
        var host = scheme == "https" ? "localhost" : LocalPorts.Host;
        return property switch
        {
            EndpointProperty.Url => ReferenceExpression.Create($"{scheme}://{host}:{port}"),
            EndpointProperty.Host => ReferenceExpression.Create($"{host}"),
            EndpointProperty.IPV4Host => ReferenceExpression.Create($"{LocalPorts.Host}"),
            EndpointProperty.Port or EndpointProperty.TargetPort => ReferenceExpression.Create($"{port}"),
            EndpointProperty.HostAndPort => ReferenceExpression.Create($"{host}:{port}"),
            EndpointProperty.Scheme => ReferenceExpression.Create($"{scheme}"),
            EndpointProperty.TlsEnabled when scheme == "http" => ReferenceExpression.Create($"{bool.FalseString}"),
            _ => null,
        };
    }

    /// <summary>An escaped brace or a placeholder in a composite format string.</summary>
    [GeneratedRegex(@"\{\{|\}\}|\{(?<index>[0-9]+)\}")]
    private static partial Regex FormatToken();
}
