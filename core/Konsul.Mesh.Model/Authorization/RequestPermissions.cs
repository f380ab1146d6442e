using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>
/// The permissions of one intention, compiled: the first that matches a request decides, and where none does, the default for all intentions.
/// </summary>
public sealed class RequestPermissions
{
    private readonly ImmutableArray<PermissionMatcher> _tests;
    private readonly bool _otherwise;

    internal RequestPermissions(ImmutableArray<PermissionMatcher> tests, bool otherwise) => (_tests, _otherwise) = (tests, otherwise);

    /// <summary>Allows every request, and so no TCP connection.</summary>
    public static RequestPermissions AnyRequest { get; } = new([], otherwise: true);

    internal ImmutableArray<PermissionMatcher> Matchers => _tests;

    public IEnumerable<IntentionPermission> Rules => _tests.Select(test => test.Permission);

    /// <summary>Whether a request that matches no rule is allowed.</summary>
    public bool Otherwise => _otherwise;

    /// <returns>Null for an intention on connections.</returns>
    /// <exception cref="FormatException">A regular expression is invalid.</exception>
    public static RequestPermissions? Compile(Intention intention, IntentionAction defaultAction) => intention.Permissions.IsEmpty
        ? null
        : new RequestPermissions([.. intention.Permissions.Select(p => new PermissionMatcher(p))], defaultAction == IntentionAction.Allow);

    /// <summary>Allows what matches, and nothing else.</summary>
    public static RequestPermissions Of(IntentionPermission permission) => new([new PermissionMatcher(permission)], otherwise: false);

    /// <summary>The same rules, which allow nothing by default.</summary>
    public RequestPermissions WithoutDefault() => new(_tests, otherwise: false);

    public bool Allow(PermissionRequest request)
    {
        try
        {
            foreach (var test in _tests)
            {
                if (test.Matches(request, _tests))
                {
                    return test.Allows;
                }
            }

            return _otherwise;
        }
        catch (RegexMatchTimeoutException)
        {
            return false;
        }
    }
}
