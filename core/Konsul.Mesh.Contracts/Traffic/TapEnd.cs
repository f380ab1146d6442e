namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The last line of a tap that the server ends. Only this line has the field `Error`.</summary>
public sealed record TapEnd
{
    /// <summary>This sentence says why the tap ended.</summary>
    public string Error { get; set; } = "";

    /// <summary>This is the general error code of the cause, such as `permission-denied`.</summary>
    public string Code { get; set; } = "";
}
