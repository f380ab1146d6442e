using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>How long a response may be served without asking the origin (RFC 9111 section 4.2).</summary>
/// <param name="Generated">When its age was zero, on this gateway's clock.</param>
internal readonly record struct Freshness(DateTimeOffset Generated, TimeSpan Lifetime)
{
    /// <summary>IMF-fixdate and the two obsolete formats (RFC 9110 section 5.6.7). The framework's parser accepts many more.</summary>
    private static readonly string[] DateFormats =
        ["ddd, dd MMM yyyy HH:mm:ss 'GMT'", "dddd, dd-MMM-yy HH:mm:ss 'GMT'", "ddd MMM dd HH:mm:ss yyyy", "ddd MMM  d HH:mm:ss yyyy"];

    /// <summary>What a larger number of seconds counts as (RFC 9111 section 1.2.2).</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(int.MaxValue);

    public DateTimeOffset StaleAt => Generated + Lifetime;

    /// <param name="requested">When the request was sent.</param>
    /// <param name="received">When the headers arrived.</param>
    /// <returns>Null if a shared cache must not store the response, it has no explicit lifetime, or it is already stale.</returns>
    public static Freshness? Of(IHeaderDictionary headers, DateTimeOffset requested, DateTimeOffset received)
    {
        var control = new CacheControlHeaderValue();
        if ((headers.CacheControl.Count > 0 && !CacheControlHeaderValue.TryParse(headers.CacheControl.ToString(), out control))
            || control is not { Private: false, NoStore: false, NoCache: false })
        {
            return null;
        }

        var date = ParseDate(headers.Date) ?? received;
        if ((control.SharedMaxAge ?? control.MaxAge ?? ParseDate(headers.Expires) - date) is not { } lifetime)
        {
            return null;
        }

        // Date has whole seconds, so a fraction is no sign of age.
        var apparentAge = TimeSpan.FromSeconds(Math.Floor((received - date).TotalSeconds));
        var reportedAge = AgeOf(headers) + (received - requested);
        var age = apparentAge > reportedAge ? apparentAge : reportedAge;
        return age < lifetime ? new Freshness(received - age, lifetime < Longest ? lifetime : Longest) : null;
    }

    /// <returns>Null unless the header is one valid date.</returns>
    public static DateTimeOffset? ParseDate(StringValues header) =>
        DateTimeOffset.TryParseExact(header, DateFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var date)
            ? date
            : null;

    /// <summary>Only the first member counts, and an invalid one is ignored (RFC 9111 section 5.1).</summary>
    private static TimeSpan AgeOf(IHeaderDictionary headers)
    {
        var first = headers.Age.ToString().Split(',', StringSplitOptions.TrimEntries)[0];
        return first.Length == 0 || !first.All(char.IsAsciiDigit) ? TimeSpan.Zero
            : int.TryParse(first, CultureInfo.InvariantCulture, out var seconds) ? TimeSpan.FromSeconds(seconds)
            : Longest;
    }
}
