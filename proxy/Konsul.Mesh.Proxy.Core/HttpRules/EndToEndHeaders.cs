using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>Copies the headers that YARP drops although they are not hop-by-hop for a proxy that the client does not know about.</summary>
internal static class EndToEndHeaders
{
    private static readonly string[] Names =
    [
        "Upgrade-Insecure-Requests", "Alt-Svc", "Proxy-Authorization", "Proxy-Authenticate", "Proxy-Authentication-Info", "Proxy-Features",
        "Proxy-Instruction", "Security-Scheme", "Close",
    ];

    public static void Copy(HttpRequest from, HttpRequestMessage to)
    {
        foreach (var name in Names)
        {
            foreach (var value in from.Headers[name])
            {
                to.Headers.TryAddWithoutValidation(name, value);
            }
        }
    }

    public static void Copy(HttpResponseMessage from, HttpResponse to)
    {
        foreach (var name in Names)
        {
            Copy(from, to, name);
        }

        if (to.StatusCode is StatusCodes.Status101SwitchingProtocols or StatusCodes.Status426UpgradeRequired)
        {
            Copy(from, to, "Upgrade");
        }
    }

    private static void Copy(HttpResponseMessage from, HttpResponse to, string name)
    {
        if (from.Headers.NonValidated.TryGetValues(name, out var values))
        {
            to.Headers[name] = StringValues.Concat(to.Headers[name], new StringValues([.. values]));
        }
    }
}
