namespace Konsul.Mesh.EndToEnd.Tests.Traffic;

/// <summary>An HTTP request or, without a method, a TCP connection.</summary>
public sealed record Call(string Source, string Destination, string Method = "", string Path = "")
{
    public bool IsTcp => Method.Length == 0;

    public (string Name, string Value)[] Headers { get; init; } = [];

    public override string ToString() => $"{Source} => {Destination} {Method} {Path}".TrimEnd();
}
