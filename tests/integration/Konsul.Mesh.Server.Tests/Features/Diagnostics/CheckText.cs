using System.Text.Json;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

internal static class CheckText
{
    /// <summary>The status of one check of a report, and then the subject and the message of each finding.</summary>
    public static string Of(JsonElement report, string id)
    {
        var check = report.GetProperty("Checks").EnumerateArray().Single(each => each.Text("ID") == id);
        var findings = check.GetProperty("Findings").EnumerateArray().Select(f => $"{f.Text("Subject")}: {f.Text("Message")}");
        return string.Join(' ', findings.Prepend(check.Text("Status")));
    }
}
