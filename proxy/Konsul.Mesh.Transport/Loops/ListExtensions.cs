using System.Runtime.InteropServices;

namespace Konsul.Mesh.Transport.Loops;

internal static class ListExtensions
{
    /// <summary><see cref="List{T}.Add"/> without the covariance check of an array store, which is slow for an interface.</summary>
    public static void AddUnchecked<T>(this List<T> list, T item)
    {
        CollectionsMarshal.SetCount(list, list.Count + 1);
        CollectionsMarshal.AsSpan(list)[^1] = item;
    }
}
