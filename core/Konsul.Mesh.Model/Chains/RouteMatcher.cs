using System.Text.RegularExpressions;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Chains;

/// <summary>A compiled route match, shared by proxies and tools so that they cannot disagree.</summary>
public sealed class RouteMatcher
{
    private readonly ServiceRouteHttpMatch _match;
    private readonly PathMatcher _path;
    private readonly TextMatcher[] _headers;
    private readonly TextMatcher[] _query;

    /// <param name="match">All given conditions must match; null matches everything.</param>
    /// <exception cref="FormatException">A regular expression is invalid.</exception>
    public RouteMatcher(ServiceRouteHttpMatch? match)
    {
        _match = match ?? new ServiceRouteHttpMatch();
        _path = new PathMatcher(_match.PathExact, _match.PathPrefix, _match.PathRegex, _match.CaseInsensitive);
        _headers = [.. _match.Header.Select(h => TextMatcher.Of(h.Exact, h.Prefix, h.Suffix, h.Contains, h.Regex, h.IgnoreCase))];
        _query = [.. _match.QueryParam.Select(q => TextMatcher.Of(exact: q.Exact, pattern: q.Regex))];
    }

    public bool UsesHeaders => _headers.Length > 0;

    /// <summary>Apart from case, every matching ASCII path equals this or, if it ends with a slash, starts with it. Empty for none.</summary>
    public string IndexKey
    {
        get
        {
            var start = _path.LiteralStart;
            return _match.PathExact.Length > 0 ? start : start[..(start.LastIndexOf('/') + 1)];
        }
    }

    /// <summary>The first route that takes the request; there is always one, since a router's last route takes everything.</summary>
    public static int Find(RouterNode router, IRoutedRequest request)
    {
        for (var i = 0; i < router.Routes.Length - 1; i++)
        {
            if (new RouteMatcher(router.Routes[i].Definition.Match?.Http).Matches(request))
            {
                return i;
            }
        }

        return router.Routes.Length - 1;
    }

    /// <summary>A pattern that takes too long does not match.</summary>
    public bool Matches(IRoutedRequest request)
    {
        try
        {
            return _path.Matches(request.Path) && HoldsApartFromPath(request);
        }
        catch (RegexMatchTimeoutException)
        {
            return false;
        }
    }

    /// <summary>Whether it matches the path as it is written or as an app may read it, so that "//login" counts as /login.</summary>
    public bool MatchesAnyReading(IRoutedRequest request) =>
        Matches(request) || (!PathReadings.IsPlain(request.Path) && MatchesAmbiguous(request));

    /// <summary>Like <see cref="Matches"/>, with another path in place of the request's, as written or decoded.</summary>
    /// <param name="restricts">Whether a match counts against the request, so that it is safe to match more.</param>
    internal bool MatchesReading(IRoutedRequest request, PathReading reading, bool restricts = false)
    {
        try
        {
            var matchesPath = _path.MatchesReading(reading) || (restricts && _path.MatchesRespelled(reading.Decoded));
            return matchesPath && HoldsApartFromPath(request);
        }
        catch (RegexMatchTimeoutException)
        {
            return false;
        }
    }

    /// <summary>See <see cref="PathMatcher.SpelledReadings"/>. A pattern that takes too long has none.</summary>
    internal IReadOnlyList<SpelledPath.Reading> SpelledReadings(string path)
    {
        try
        {
            return _path.SpelledReadings(path);
        }
        catch (RegexMatchTimeoutException)
        {
            return [];
        }
    }

    private bool MatchesAmbiguous(IRoutedRequest request)
    {
        var readings = PathReadings.Escaped(request.Path);
        return readings.Count > PathReadings.Limit
            ? HoldsApartFromPath(request)
            : readings.Any(reading => MatchesReading(request, new PathReading(reading), restricts: true));
    }

    private bool HoldsApartFromPath(IRoutedRequest request)
    {
        if (!(_match.Methods.IsEmpty || _match.Methods.Contains(request.Method)))
        {
            return false;
        }

        for (var i = 0; i < _headers.Length; i++)
        {
            var value = request.HeaderValue(_match.Header[i].Name);
            if ((value is not null && _headers[i].Matches(value)) == _match.Header[i].Invert)
            {
                return false;
            }
        }

        for (var i = 0; i < _query.Length; i++)
        {
            if (request.QueryValue(_match.QueryParam[i].Name) is not { } value || !_query[i].Matches(value))
            {
                return false;
            }
        }

        return true;
    }
}
