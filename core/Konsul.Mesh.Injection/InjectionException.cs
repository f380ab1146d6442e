namespace Konsul.Mesh.Injection;

/// <summary>A pod or an injector configuration is invalid. The message names the field and is meant for the user.</summary>
public sealed class InjectionException(string message) : Exception(message);
