namespace Konsul.Mesh.Server.Configuration;

internal enum RequestLimitMode
{
    Disabled,

    /// <summary>Counts and logs what is beyond the rates, and answers it.</summary>
    Permissive,

    Enforcing,
}
