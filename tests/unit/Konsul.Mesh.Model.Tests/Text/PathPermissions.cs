using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Tests.Text;

/// <summary>An intention that denies by default. A rule is written as "allow|deny exact|prefix|regex PATH [METHOD]".</summary>
internal sealed class PathPermissions(params string[] rules)
{
    private readonly RequestPermissions _permissions = new([.. rules.Select(Parse)], otherwise: false);

    /// <summary>Also asserts that a rehearsal predicts what the proxy decides.</summary>
    public bool Allow(string target, string method = "GET")
    {
        var normalized = PathNormalizer.Default.Normalize(target);
        Assert.Null(normalized.Error);

        var isAllowed = _permissions.Allow(new PermissionRequest(method, PathReadings.Decoded(normalized.Path)));

        var predicted = Predict(new PartialRequest(method, normalized.Path));
        Assert.True(predicted == isAllowed, $"{target} was predicted as '{predicted}' for {string.Join(", ", rules)}");
        return isAllowed;
    }

    public bool? Predict(PartialRequest request) => CallPrediction.Of(new IntentionDecision(false, "", _permissions), request).Verdict;

    private static PermissionMatcher Parse(string rule)
    {
        var words = rule.Split(' ');
        IntentionHttpMatch match = words[1] switch
        {
            "exact" => new() { PathExact = words[2] },
            "prefix" => new() { PathPrefix = words[2] },
            _ => new() { PathRegex = words[2] },
        };
        return new PermissionMatcher(new IntentionPermission { Action = words[0], Http = match with { Methods = [.. words[3..]] } });
    }
}
