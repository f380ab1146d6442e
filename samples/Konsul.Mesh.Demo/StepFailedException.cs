namespace Konsul.Mesh.Demo;

/// <summary>A step failed; the message says what was observed.</summary>
internal sealed class StepFailedException(string message) : Exception(message)
{
    public static void Unless(bool holds, string seen)
    {
        if (!holds)
        {
            throw new StepFailedException(seen);
        }
    }
}
