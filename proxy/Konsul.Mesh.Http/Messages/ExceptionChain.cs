namespace Konsul.Mesh.Http.Messages;

/// <summary>Searches an exception and its inner exceptions.</summary>
public static class ExceptionChain
{
    public static T? Find<T>(Exception? error)
        where T : Exception
    {
        for (; error is not null; error = error.InnerException)
        {
            switch (error)
            {
                case T found:
                    return found;
                case AggregateException all:
                    return all.InnerExceptions.Select(Find<T>).FirstOrDefault(e => e is not null);
            }
        }

        return null;
    }
}
