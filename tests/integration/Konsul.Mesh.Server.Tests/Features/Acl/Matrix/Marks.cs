using System.Text;

namespace Konsul.Mesh.Server.Tests.Features.Acl.Matrix;

/// <summary>Values that are planted in the victim's and the reserved namespaces. No request contains one, so none is an echo.</summary>
internal static class Marks
{
    /// <summary>In data that a token with read access to everything may see.</summary>
    public static readonly string[] Readable =
        ["mark-catalog", "mark-config", "mark-intention", "mark-keyvalue", "mark-session", "mark-query"];

    /// <summary>In data that needs write access or a rule of its own.</summary>
    public static readonly string[] Privileged = ["mark-credential", "mark-secret", AclServer.Root];

    /// <summary>In data that no token may read: reserved keys, and an auth method's client secret.</summary>
    public const string Reserved = "mark-reserved";

    private static readonly (string Mark, byte[] Form)[] Forms =
    [
        .. from mark in (string[])[.. Readable, .. Privileged, Reserved]
           from form in Enumerable.Range(0, 3).Select(offset => Base64(mark[offset..])).Append(mark)
           select (mark, Encoding.ASCII.GetBytes(form)),
    ];

    /// <summary>The marks in a response, as text or in base64 at any alignment.</summary>
    public static IEnumerable<string> In(byte[] response) => Forms.Where(f => response.AsSpan().IndexOf(f.Form) >= 0).Select(f => f.Mark);

    private static string Base64(string text) => Convert.ToBase64String(Encoding.ASCII.GetBytes(text[..(text.Length / 3 * 3)]));
}
